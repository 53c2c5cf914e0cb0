import type { Removed, TrashListing } from '../../api/schema';
import { nameOf, type Place } from '../../places/place';

/** A drive whose trash is shown. */
export interface Source {
  tree: Place;
  /** Set for a received folder that is not among the user's files. */
  name?: string;
  canPurge?: boolean;
}

export interface Part extends TrashListing {
  source: Source;
}

export interface TrashRow extends Removed {
  source: Source;
}

/** Joins pages of several trashes, newest first, as far back as all of them have been read. */
export function mergeTrash(parts: readonly Part[]): TrashRow[] {
  const lastParts = new Map(parts.map((part) => [part.source.tree.ns, part]));
  const ends = [...lastParts.values()].map(({ more, removed }) => (more ? (removed.at(-1)?.time ?? 0) : 0));
  const readUntil = Math.max(0, ...ends);
  // A shared folder inside another is in both trashes, under different paths and ids.
  const listedBy = new Map<string, string | undefined>();
  const isFirst = ({ time, by, size, path, source: { tree } }: TrashRow) => {
    const key = JSON.stringify([time, by, size, nameOf({ path })]);
    if (!listedBy.has(key)) listedBy.set(key, tree.ns);
    return listedBy.get(key) === tree.ns;
  };
  return parts
    .flatMap(({ removed, source }) => removed.map((row) => ({ ...row, source })))
    .filter((row) => row.time >= readUntil && isFirst(row))
    .sort((a, b) => b.time - a.time);
}
