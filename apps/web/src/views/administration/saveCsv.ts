import { saveText } from '../account/saveText';
import { csvOf } from './csv';

export function saveCsv(name: string, rows: readonly (readonly string[])[]) {
  // The byte order mark tells spreadsheets that the file is UTF-8.
  saveText(name, 'text/csv', `\ufeff${csvOf(rows)}`);
}
