/** Arranges tiles in lines. The first `compactCount` are lower than the rest, and share no line with them. */
export function arrange(count: number, compactCount: number, columns: number) {
  const compactLines = Math.ceil(compactCount / columns);
  const lineCount = compactLines + Math.ceil((count - compactCount) / columns);
  const lineOf = (index: number) =>
    index < compactCount
      ? Math.floor(index / columns)
      : compactLines + Math.floor((index - compactCount) / columns);
  const startOf = (line: number) =>
    Math.min(line < compactLines ? line * columns : compactCount + (line - compactLines) * columns, count);
  /** The tile some lines below another, or the nearest one. */
  const below = (index: number, lines: number) => {
    const line = lineOf(index) + lines;
    if (line < 0) return 0;
    if (line >= lineCount) return count - 1;
    return Math.min(startOf(line) + index - startOf(lineOf(index)), startOf(line + 1) - 1);
  };
  return { compactLines, lineCount, lineOf, startOf, below };
}
