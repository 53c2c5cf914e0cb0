const SEPARATORS = [',', ';', '\t', '|'];

/** Parses CSV as spreadsheets write it. Skips empty rows. */
export function readTable(text: string, separator = separatorOf(text)): string[][] {
  const rows: string[][] = [];
  let row: string[] = [];
  let at = 0;
  const endRow = () => {
    if (row.length > 1 || row[0] !== '') rows.push(row);
    row = [];
  };
  while (at < text.length) {
    const [cell, end] = text[at] === '"' ? readQuoted(text, at) : ['', at];
    const stop = endOf(text, end, separator);
    row.push(cell + text.slice(end, stop));
    at = stop + 1;
    if (text[stop] === separator) {
      // A trailing separator means that the last cell is empty.
      if (at >= text.length || text[at] === '\n' || text[at] === '\r') row.push('');
      else continue;
      if (text[at] !== undefined) at += 1;
    }
    if (text[at - 1] === '\r' && text[at] === '\n') at += 1;
    endRow();
  }
  return rows;
}

/** Parses a quoted cell and returns it with its end offset. A doubled quote is an escaped quote. */
function readQuoted(text: string, start: number): [string, number] {
  let end = text.indexOf('"', start + 1);
  while (end >= 0 && text[end + 1] === '"') end = text.indexOf('"', end + 2);
  if (end < 0) return ['', start]; // No closing quote, so treat the cell as unquoted.
  return [text.slice(start + 1, end).replaceAll('""', '"'), end + 1];
}

function endOf(text: string, start: number, separator: string): number {
  let end = start;
  while (end < text.length && text[end] !== separator && text[end] !== '\n' && text[end] !== '\r') end += 1;
  return end;
}

/** Guesses the separator: the one that gives the first rows the highest consistent column count. */
export function separatorOf(text: string): string {
  const sample = text.slice(0, 10_000);
  const score = (separator: string) => {
    const counts = readTable(sample, separator)
      .slice(0, 10)
      .map((row) => row.length);
    const [first = 1] = counts;
    const alike = counts.filter((count) => count === first).length;
    return first > 1 ? alike * 1000 + first : 0;
  };
  return SEPARATORS.reduce((best, each) => (score(each) > score(best) ? each : best));
}
