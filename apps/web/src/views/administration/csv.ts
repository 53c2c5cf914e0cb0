/** Text that a spreadsheet would execute as a formula. */
const FORMULA = /^[=+\-@\t\r]/;

/** Formats CSV, escaping cells that look like formulas. */
export function csvOf(rows: readonly (readonly string[])[]): string {
  return rows.map((row) => `${row.map(cell).join(',')}\r\n`).join('');
}

function cell(text: string): string {
  const safe = FORMULA.test(text) ? `'${text}` : text;
  return /[",\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
}
