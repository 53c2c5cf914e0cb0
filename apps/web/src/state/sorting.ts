import type { Entry } from '../api/schema';

export type SortKey = 'name' | 'size' | 'modified';

export interface Order {
  by: SortKey;
  isDescending: boolean;
}

/** Above this many names, locale-aware collation is too slow. */
const COLLATED_COUNT_MAX = 20_000;
const collator = new Intl.Collator(undefined, { numeric: true, sensitivity: 'base' });

/** Sorts folders first, then by the given order, then by name. */
export function sorted(entries: readonly Entry[], { by, isDescending }: Order): Entry[] {
  const isCollated = entries.length <= COLLATED_COUNT_MAX;
  const compareKeys = isCollated ? collator.compare : compareText;
  const direction = isDescending ? -1 : 1;
  const compare = (a: Sortable, b: Sortable) => {
    const [one, other] = [a.entry, b.entry];
    if ((one.kind === 'dir') !== (other.kind === 'dir')) return one.kind === 'dir' ? -1 : 1;
    const difference = by === 'name' ? 0 : one[by] - other[by];
    if (difference !== 0) return difference * direction;
    const names = compareKeys(a.key, b.key) || compareText(one.name, other.name);
    return by === 'name' ? names * direction : names;
  };
  return entries
    .map((entry): Sortable => ({ entry, key: isCollated ? entry.name : entry.name.toLowerCase() }))
    .sort(compare)
    .map(({ entry }) => entry);
}

/** An entry with its precomputed sort key. */
interface Sortable {
  entry: Entry;
  key: string;
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
