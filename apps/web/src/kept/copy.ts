/** The copies of files and folders that are kept offline. The page writes them, and the service worker serves them. */

export const KEPT_CACHE = 'kept';
/** Marks the URL of a file that may have a copy. The service worker leaves all other content alone. */
export const KEPT_PARAMETER = 'kept';

/** Marks a request that the service worker must leave alone. */
export const UNCACHED_HEADER = 'X-Uncached';
/** How long the server may be silent before a copy is used. */
export const PATIENCE_MS = 3000;

const INDEX_PREFIX = '/kept/index/';

/** What the service worker needs to know of a listed entry. */
export interface KeptEntry {
  name: string;
  version: number;
  etag: string;
  media_type: string;
}

/** One state of a kept file or folder. It is written when all its content has been stored. */
export interface KeptIndex<Entry extends KeptEntry = KeptEntry> {
  ns: string | undefined;
  path: string;
  entry: Entry;
  role: string;
  /** Absent from the copies of earlier releases, which lack the PDFs of Office files or the conversions of videos. */
  hasConversions?: true;
  /** The entries of each folder, by its path. */
  folders: Record<string, Entry[]>;
  /** The journal positions of the folder and of the shared folders in it. */
  positions: { path: string; seq: number }[];
}

export function indexKey(id: string): string {
  return INDEX_PREFIX + encodeURIComponent(id);
}

/** What is kept of a file, by the endpoint that serves it. A picture or a PDF stands in for what browsers cannot show. */
export const PARTS = { content: 'file', thumbnail: 'rendering', preview: 'preview' } as const;
export type Part = (typeof PARTS)[keyof typeof PARTS];

export function contentKey({ etag, media_type }: KeptEntry, what: Part | 'conversion'): string {
  return `/kept/${what}/${etag}/${encodeURIComponent(media_type)}`;
}

/**
 * A piece of the conversion that is kept of a video which this browser cannot play. `checked` is written last, also
 * for a video that needs none.
 */
export function conversionKey(
  entry: KeptEntry,
  piece: 'checked' | 'video' | 'playlist' | `${string}-${string}`,
): string {
  return `${contentKey(entry, 'conversion')}/${piece}`;
}

export async function readIndex<Entry extends KeptEntry>(cache: Cache, key: string | Request) {
  return (await (await cache.match(key))?.json()) as KeptIndex<Entry> | undefined;
}

/** The list of indexes is an entry of its own, since listing a cache of many files is slow. */
export const LIST_KEY = '/kept/list';

export interface KeptPlace {
  key: string;
  ns: string | undefined;
  path: string;
}

export function covers(
  top: { ns?: string | undefined; path: string },
  ns: string | undefined,
  path: string,
): boolean {
  return top.ns === ns && (top.path === '/' || `${path}/`.startsWith(`${top.path}/`));
}
