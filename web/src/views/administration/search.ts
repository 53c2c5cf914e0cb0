import { plain } from '../../text/text';

/** Whether every search word occurs in the texts, ignoring case and accents. */
export function isFound(search: string, texts: readonly string[]): boolean {
  const text = plain(texts.join('\n'));
  return plain(search)
    .split(/\s+/)
    .every((word) => text.includes(word));
}
