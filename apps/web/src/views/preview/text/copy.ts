import { Problem } from '../../../api/problem';
import { parentOf, childOf, nameOf, type Place } from '../../../places/place';
import { t } from '../../../words/words';
import { saveBytes } from './save';

const TRIES_MAX = 50;

/** Saves text next to a file, under the first unused name. */
export async function storeCopy(
  file: Place,
  bytes: Uint8Array<ArrayBuffer>,
  mediaType: string,
): Promise<{ name: string; place: Place }> {
  for (let number = 1; ; number++) {
    const name = copyName(nameOf(file), number);
    const place = childOf(parentOf(file), name);
    try {
      await saveBytes(place, bytes, mediaType, 'new');
      return { name, place };
    } catch (error) {
      const isTaken = error instanceof Problem && error.code === 'exists';
      if (!isTaken || number === TRIES_MAX) throw error;
    }
  }
}

function copyName(name: string, number: number): string {
  const end = name.lastIndexOf('.') > 0 ? name.lastIndexOf('.') : name.length;
  const mark = number === 1 ? t('copy') : `${t('copy')} ${number}`;
  return `${name.slice(0, end)} (${mark})${name.slice(end)}`;
}
