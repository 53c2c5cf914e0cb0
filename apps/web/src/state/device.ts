/** What this device can afford: the size of its screen, and whether data is to be saved. */
import { Store } from './store';

/** `auto` follows the browser's own setting. */
export type DataSaver = 'auto' | 'on' | 'off';

const KEY = 'cloudsync.data-saver';
/** The same width as in the style sheets. */
const PHONE = matchMedia('(max-width: 720px)');

export const isPhone = new Store(PHONE.matches);
PHONE.addEventListener('change', ({ matches }) => isPhone.set(matches));

export const dataSaver = new Store((localStorage.getItem(KEY) ?? 'auto') as DataSaver);

export function chooseDataSaver(choice: DataSaver) {
  localStorage.setItem(KEY, choice);
  dataSaver.set(choice);
}

export function isSavingData(): boolean {
  const { connection } = navigator as { connection?: { saveData?: boolean } };
  return dataSaver.get() === 'auto' ? connection?.saveData === true : dataSaver.get() === 'on';
}
