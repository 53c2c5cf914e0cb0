import { createHash } from 'node:crypto';
import type { Details, Entry, Grant, Kind, Removed, Role, Version } from '../../src/api/types';
import { Refusal } from './refusal';

interface Content extends Version {
  bytes: Buffer;
}

export interface Node {
  id: string;
  kind: Kind;
  modified: number;
  media_type: string;
  /** A folder's children. */
  children: Map<string, Node>;
  /** A file's versions, newest first. */
  versions: Content[];
  /** Set if the folder is its own namespace. */
  space?: Space;
}

let count = 0;
export const nextId = () => String(++count);

function newNode(kind: Kind, modified = Date.now()): Node {
  return { id: nextId(), kind, modified, media_type: '', children: new Map(), versions: [] };
}

/** A namespace in memory. */
export class Space {
  readonly id = nextId();
  readonly name: string;
  readonly owner: string;
  root = newNode('dir');
  seq = 1;
  grants = new Map<string, Grant>();
  trash: (Removed & { node: Node })[] = [];

  constructor(name: string, owner: string) {
    this.name = name;
    this.owner = owner;
  }

  roleOf(login: string): Role | undefined {
    return login === this.owner ? 'owner' : this.grants.get(login)?.role;
  }

  /** Resolves a path, following shared folders, to its namespace, its node and its path there. */
  find(names: readonly string[]): { space: Space; node: Node | undefined; rest: string[] } {
    let [space, node, rest]: [Space, Node | undefined, string[]] = [this, this.root, []];
    for (const name of names) {
      node = node?.children.get(name);
      rest.push(name);
      if (node?.space !== undefined) [space, node, rest] = [node.space, node.space.root, []];
    }
    return { space, node, rest };
  }

  mustFind(names: readonly string[]): Node {
    const { node } = this.find(names);
    if (node === undefined) throw new Refusal('not_found', `/${names.join('/')} does not exist`);
    return node;
  }

  /** The parent folder of an existing or new entry. */
  folderOf(names: readonly string[]): { folder: Node; name: string } {
    const folder = this.mustFind(names.slice(0, -1));
    if (folder.kind !== 'dir') throw new Refusal('invalid', 'not a folder');
    return { folder, name: names.at(-1) ?? '' };
  }

  mkdir(names: readonly string[], parents: boolean): Node {
    if (parents && names.length > 1 && this.find(names.slice(0, -1)).node === undefined) {
      this.mkdir(names.slice(0, -1), true);
    }
    const { folder, name } = this.folderOf(names);
    const known = folder.children.get(name);
    if (known?.kind === 'dir' && parents) return known;
    if (known !== undefined) throw new Refusal('exists', `${name} exists`);
    const node = newNode('dir');
    folder.children.set(name, node);
    return node;
  }

  write(
    names: readonly string[],
    bytes: Buffer,
    author: string,
    modified = Date.now(),
    mediaType = '',
  ): Node {
    const { folder, name } = this.folderOf(names);
    const node = folder.children.get(name) ?? newNode('file');
    if (node.kind !== 'file') throw new Refusal('exists', `${name} is a folder`);
    const version = (node.versions[0]?.version ?? 0) + 1;
    node.versions.unshift({
      version,
      size: bytes.length,
      modified,
      committed: Date.now(),
      author,
      pin: null,
      bytes,
    });
    Object.assign(node, { modified, media_type: mediaType || node.media_type });
    folder.children.set(name, node);
    return node;
  }

  move(names: readonly string[], to: readonly string[]): Node {
    const node = this.mustFind(names);
    const target = this.folderOf(to);
    if (target.folder.children.has(target.name)) throw new Refusal('exists', `${target.name} exists there`);
    const source = this.folderOf(names);
    const moved = source.folder.children.get(source.name) ?? node;
    source.folder.children.delete(source.name);
    target.folder.children.set(target.name, moved);
    return moved;
  }

  /** Moves an entry to its namespace's trash. */
  remove(names: readonly string[], by: string): number {
    const { folder, name } = this.folderOf(names);
    const { space, rest } = this.find(names.slice(0, -1));
    if (space !== this) return space.remove([...rest, name], by);
    const node = folder.children.get(name);
    if (node === undefined) throw new Refusal('not_found', `${name} does not exist`);
    folder.children.delete(name);
    const removed = ++this.seq;
    const { size } = describe(name, node);
    this.trash.unshift({
      removed,
      path: `/${names.join('/')}`,
      kind: node.kind,
      size,
      time: Date.now(),
      by,
      node,
    });
    return removed;
  }

  restore(removed: number, to?: readonly string[]): Node {
    const found = this.trash.find((each) => each.removed === removed);
    if (found === undefined) throw new Refusal('not_found', 'it is not in the trash');
    const { folder, name } = this.folderOf(to ?? found.path.split('/').slice(1));
    if (folder.children.has(name)) throw new Refusal('exists', `${name} exists: restore it elsewhere`);
    folder.children.set(name, found.node);
    this.trash = this.trash.filter((each) => each !== found);
    return found.node;
  }
}

/** An entry's API representation. */
export function describe(name: string, node: Node): Entry {
  const [newest] = node.versions;
  return {
    name,
    id: node.id,
    kind: node.kind,
    size: newest?.size ?? 0,
    modified: node.modified,
    version: newest?.version ?? 0,
    media_type: node.media_type,
    etag: newest ? createHash('sha1').update(newest.bytes).digest('hex') : '',
    shared: node.space !== undefined,
    ...(node.space && { ns: node.space.id }),
  };
}

export function totals(node: Node): Pick<Details, 'entries' | 'files' | 'dirs' | 'bytes'> {
  const sum = { entries: node.children.size, files: 0, dirs: 0, bytes: 0 };
  const open = [...node.children.values()];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    if (next.kind === 'dir') sum.dirs += 1;
    else sum.files += 1;
    sum.bytes += next.versions[0]?.size ?? 0;
    open.push(...(next.space?.root ?? next).children.values());
  }
  return sum;
}
