const ENDS = /\r\n|\r|\n/;

/** Splits text on any kind of line ending. */
export function linesOf(text: string): string[] {
  return text.split(ENDS);
}

/**
 * Restores the original line endings, so that editing one line changes no other. New lines use the most
 * common ending.
 */
export function joinLike(original: string, lines: readonly string[]): string {
  const ends = original.match(new RegExp(ENDS, 'g')) ?? [];
  const usual = mostCommon(ends);
  if (ends.every((end) => end === usual)) return lines.join(usual);
  const before = linesOf(original);
  let [prefixCount, suffixCount] = [0, 0];
  const shorter = Math.min(before.length, lines.length);
  while (prefixCount < shorter && before[prefixCount] === lines[prefixCount]) prefixCount += 1;
  while (suffixCount < shorter - prefixCount && before.at(-1 - suffixCount) === lines.at(-1 - suffixCount))
    suffixCount += 1;
  return lines
    .map((line, at) => {
      const left = lines.length - 1 - at;
      if (left === 0) return line;
      const end = at < prefixCount ? ends[at] : left < suffixCount ? ends[ends.length - left] : usual;
      return line + (end ?? usual);
    })
    .join('');
}

function mostCommon(ends: readonly string[]): string {
  const count = (end: string) => ends.filter((each) => each === end).length;
  const [usual = '\n'] = ['\n', '\r\n', '\r'].sort((a, b) => count(b) - count(a));
  return usual;
}
