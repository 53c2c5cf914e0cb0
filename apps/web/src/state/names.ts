/** Names that look the same but differ in their bytes, and files that operating systems leave behind. */
import { fetchEntries, isSyncRecords } from '../api/files';
import type { Entry } from '../api/schema';
import { childOf, type Place } from '../places/place';
import type { Picked } from '../upload/pick';
import { t } from '../words/words';
import { TaskLimiter } from './limiter';

const SYSTEM_FILES = new Set(['.DS_Store', 'Thumbs.db', 'desktop.ini']);

export function isSystemFile({ name, kind }: Pick<Entry, 'name' | 'kind'>): boolean {
  return kind === 'file' && SYSTEM_FILES.has(name);
}

/** Why a typed name cannot be used, if so. An entry must not vanish under the name that it is given. */
export function faultOfName(entry: Pick<Entry, 'name' | 'kind'>): string | undefined {
  if (entry.name.includes('/')) return t('Names cannot contain a slash.');
  if (/^[\s\p{Cc}\p{Default_Ignorable_Code_Point}]+$/u.test(entry.name))
    return t('A name needs a visible character.');
  if (isSystemFile(entry) || isSyncRecords(entry))
    return t('This name is reserved for the system, and would hide the item.');
  return undefined;
}

/**
 * `é` can be one code point or two, and the server keeps such names apart. Spelling a name the way its folder
 * already does makes the server treat it as the duplicate that it appears to be.
 */
export class Spellings {
  readonly #folder: Place;
  readonly #limiter = new TaskLimiter(4);
  /** By folder path: each name and its composed form, with the spelling to use for it. */
  readonly #known = new Map<string, Promise<Map<string, string>>>();

  constructor(folder: Place) {
    this.#folder = folder;
  }

  async ofName(name: string, parent = this.#folder): Promise<string> {
    const composed = name.normalize('NFC');
    if (composed === name.normalize('NFD')) return name;
    const listing = this.#known.get(parent.path) ?? this.#list(parent);
    this.#known.set(parent.path, listing);
    const known = await listing;
    if (!known.has(composed)) known.set(composed, name);
    return known.get(name) ?? known.get(composed) ?? name;
  }

  async ofPath(names: readonly string[]): Promise<string[]> {
    const spelled: string[] = [];
    for (const name of names) spelled.push(await this.ofName(name, childOf(this.#folder, ...spelled)));
    return spelled;
  }

  async #list(folder: Place): Promise<Map<string, string>> {
    const known = new Map<string, string>();
    const { signal } = new AbortController();
    try {
      for (let after: string | null | undefined; after !== null;) {
        const cursor: string | undefined = after;
        const page = await this.#limiter.take(() => fetchEntries(folder, cursor, signal), signal);
        for (const { name } of page.entries) {
          if (!known.has(name.normalize('NFC'))) known.set(name.normalize('NFC'), name);
          known.set(name, name);
        }
        after = page.next;
      }
    } catch {
      // The folder is new, or hidden from an uploader. Any other fault shows in the change that follows.
    }
    return known;
  }
}

/** Leaves out the system files inside picked folders, and spells names as the target folder does. */
export async function prepareUpload(folder: Place, { files, folders }: Picked): Promise<Picked> {
  const spellings = new Spellings(folder);
  const isLitter = (names: string[]) => names.length > 1 && SYSTEM_FILES.has(names.at(-1) ?? '');
  const kept = files.filter(({ names }) => !isLitter(names));
  const parents = (names: string[]) => names.map((_, depth) => names.slice(0, depth).join('/'));
  const used = new Set([...kept.map(({ names }) => names), ...folders].flatMap(parents));
  const littered = files
    .filter(({ names }) => isLitter(names))
    .map(({ names }) => names.slice(0, -1).join('/'));
  const emptied = [...new Set(littered)].filter((path) => !used.has(path)).map((path) => path.split('/'));
  return {
    files: await Promise.all(
      kept.map(async ({ names, file }) => ({ names: await spellings.ofPath(names), file })),
    ),
    folders: await Promise.all([...folders, ...emptied].map((names) => spellings.ofPath(names))),
  };
}
