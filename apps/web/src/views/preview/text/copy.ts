import { Problem } from '../../../api/problem';
import { parentOf, childOf, nameOf, type Place } from '../../../places/place';
import { t } from '../../../words/words';
import { saveBytes } from './save';

const TRIES_MAX = 50;

/** Saves text next to a file, under the first unused name. */
export function storeCopy(file: Place, bytes: Uint8Array<ArrayBuffer>, mediaType: string): Promise<Place> {
  return storeNew((number) => childOf(parentOf(file), copyName(nameOf(file), number)), bytes, mediaType);
}

/** Saves a file at the first free place of a series that starts with number 1. */
export async function storeNew(
  placeFor: (number: number) => Place,
  bytes: Uint8Array<ArrayBuffer>,
  mediaType: string,
): Promise<Place> {
  for (let number = 1; ; number++) {
    const place = placeFor(number);
    try {
      await saveBytes(place, bytes, mediaType, 'new');
      return place;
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
