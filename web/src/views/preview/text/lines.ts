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
  const usual = mostOf(ends);
  if (ends.every((end) => end === usual)) return lines.join(usual);
  const before = linesOf(original);
  let [same, sameEnd] = [0, 0];
  const shorter = Math.min(before.length, lines.length);
  while (same < shorter && before[same] === lines[same]) same += 1;
  while (sameEnd < shorter - same && before.at(-1 - sameEnd) === lines.at(-1 - sameEnd)) sameEnd += 1;
  return lines
    .map((line, at) => {
      const left = lines.length - 1 - at;
      if (left === 0) return line;
      const end = at < same ? ends[at] : left < sameEnd ? ends[ends.length - left] : usual;
      return line + (end ?? usual);
    })
    .join('');
}

function mostOf(ends: readonly string[]): string {
  const count = (end: string) => ends.filter((each) => each === end).length;
  const [usual = '\n'] = ['\n', '\r\n', '\r'].sort((a, b) => count(b) - count(a));
  return usual;
}
