/** Finds text in the pieces of a page. They break anywhere, so spaces are ignored, as are case and accents. */
import { foldForSearch } from '../../../text/text';

/** The number of a piece, and an offset in it. */
export type Position = readonly [piece: number, offset: number];

export function findIn(pieces: readonly string[], query: string): { start: Position; end: Position }[] {
  // Letter by letter, since the lower case of a Greek letter depends on its neighbours.
  const wanted = Array.from(query, fold).join('');
  if (wanted === '') return [];
  let text = '';
  const sources: { start: Position; end: Position }[] = [];
  for (const [number, piece] of pieces.entries()) {
    for (const { 0: letter, index } of piece.matchAll(/./gsu)) {
      text += fold(letter);
      while (sources.length < text.length)
        sources.push({ start: [number, index], end: [number, index + letter.length] });
    }
  }
  const found = [];
  for (let at = text.indexOf(wanted); at !== -1; at = text.indexOf(wanted, at + wanted.length)) {
    const [first, last] = [sources[at], sources[at + wanted.length - 1]];
    if (first && last) found.push({ start: first.start, end: last.end });
  }
  return found;
}

function fold(letter: string): string {
  return foldForSearch(letter).replace(/\s/g, '');
}
