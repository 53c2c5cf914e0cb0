import { saveBlob } from '../../state/downloads';

/** Downloads text as a file. */
export function saveText(name: string, type: string, text: string) {
  saveBlob(name, new Blob([text], { type }));
}
