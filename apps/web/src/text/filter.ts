import { foldForSearch } from './text';

/** The items whose text contains every typed word. */
export function filterByWords<T>(
  items: readonly T[],
  typed: string,
  textOf: (item: T) => string,
): readonly T[] {
  if (typed.trim() === '') return items;
  const words = foldForSearch(typed).split(/\s+/);
  return items.filter((item) => {
    const text = foldForSearch(textOf(item));
    return words.every((word) => text.includes(word));
  });
}
