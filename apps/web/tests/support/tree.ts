import type {
  Change,
  Details,
  FileVersion,
  Link,
  LinkParameters,
  Links,
  Listing,
  NewAddress,
  Role,
  Shareable,
  Versions,
} from '../../src/api/schema';
import { API, requireAll, withQuery, type Api, type Results } from './api';

export interface FileFacts {
  type?: string;
  modified?: number;
}

/** The files of a namespace, as one person sees them. Without `ns`, that is their home. */
export class Tree {
  constructor(
    readonly api: Api,
    readonly ns?: string,
  ) {}

  /** Creates folders with their parents. */
  mkdir(...paths: string[]) {
    return this.#change(paths.map((path) => ({ op: 'mkdir', path, parents: true })));
  }

  move(path: string, to: string) {
    return this.#change([{ op: 'move', path, to }]);
  }

  copy(path: string, ...targets: string[]) {
    return this.#change(targets.map((to) => ({ op: 'copy', path, to })));
  }

  remove(path: string) {
    return this.#change([{ op: 'remove', path }]);
  }

  async write(path: string, content: Buffer | string, { type, modified }: FileFacts = {}) {
    const address = withQuery('/content', { ns: this.ns, path, modified: modified && Math.round(modified) });
    await this.api.send('PUT', address, Buffer.from(content), type ? { 'Content-Type': type } : {});
  }

  /** Changes a text as a desktop program does. Returns false if somebody else saved it in between. */
  async rewrite(path: string, change: (text: string) => string): Promise<boolean> {
    const address = withQuery('/content', { ns: this.ns, path });
    const old = await this.api.send('GET', address);
    const { ok, status } = await fetch(this.api.address + API + address, {
      method: 'PUT',
      headers: { Cookie: this.api.cookie, 'If-Match': old.headers.get('ETag') ?? '' },
      body: change(await old.text()),
    });
    if (!ok && status !== 412) throw new Error(`PUT ${address}: ${status}`);
    return ok;
  }

  async read(path: string): Promise<Buffer> {
    const response = await this.api.send('GET', withQuery('/content', { ns: this.ns, path }));
    return Buffer.from(await response.arrayBuffer());
  }

  async text(path: string, encoding: BufferEncoding = 'utf8'): Promise<string> {
    return (await this.read(path)).toString(encoding);
  }

  entry(path: string): Promise<Details> {
    return this.api.get('/entry', { ns: this.ns, path });
  }

  /** The sorted names in a small folder. */
  async names(path: string): Promise<string[]> {
    const { entries } = await this.api.get<Listing>('/entries', { ns: this.ns, path });
    return entries.map(({ name }) => name).sort();
  }

  /** Newest first. */
  async versions(path: string): Promise<FileVersion[]> {
    return (await this.api.get<Versions>('/versions', { ns: this.ns, path })).versions;
  }

  /** Gives roles in the whole namespace, by login or `group/NAME`. */
  async grant(roles: Record<string, Role>) {
    const changes = Object.entries(roles).map(([who, role]) => ({ who, role }));
    requireAll(await this.api.post('/access', { ns: this.ns, changes }));
  }

  /** Shares a folder and returns its namespace. */
  async share(path: string, roles: Record<string, Role>): Promise<string> {
    const { ns } = await this.api.post<Shareable>('/shares', { ns: this.ns, path });
    await new Tree(this.api, ns).grant(roles);
    return ns;
  }

  /** Creates a link and returns the path of its page: `/s/TOKEN`. */
  async link(path: string, role: Role, more: Partial<LinkParameters> = {}): Promise<string> {
    const { url } = await this.api.post<NewAddress>('/links', { ns: this.ns, path, role, ...more });
    return new URL(url).pathname;
  }

  async links(path: string): Promise<Link[]> {
    return (await this.api.get<Links>('/links', { ns: this.ns, path })).links;
  }

  async #change(changes: Change[]) {
    requireAll(await this.api.post<Results>('/changes', { ns: this.ns, changes }));
  }
}
