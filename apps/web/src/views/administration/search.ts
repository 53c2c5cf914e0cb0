import { foldForSearch } from '../../text/text';

/** Whether every search word occurs in the texts, ignoring case and accents. */
export function matchesSearch(search: string, texts: readonly string[]): boolean {
  const text = foldForSearch(texts.join('\n'));
  return foldForSearch(search)
    .split(/\s+/)
    .every((word) => text.includes(word));
}
