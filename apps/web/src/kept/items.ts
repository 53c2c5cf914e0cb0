/** The files and folders that the user has chosen to keep on this device. */
import type { Kind } from '../api/schema';
import type { Place } from '../places/place';
import { privateStorage } from '../state/private-storage';
import { Store } from '../state/store';
import { covers } from './copy';

export interface KeptItem {
  id: string;
  /** The home of the user who chose it. */
  owner: string;
  place: Place;
  name: string;
  kind: Kind;
  /** Set while a complete copy is stored. `checked` is when it last equalled the server's, and `history` was the site's then. */
  copy?: { size: number; fileCount: number; checked: number; history: string } | undefined;
  /** Why the last update failed. */
  problem?: string | undefined;
}

const KEY = 'cloudsync.kept';

const read = () => JSON.parse(privateStorage.getItem(KEY) ?? '[]') as KeptItem[];

export const keptItems = new Store<readonly KeptItem[]>([]);

/** Reads the items, and follows the changes that other tabs make. */
export function loadKeptItems() {
  keptItems.set(read());
  privateStorage.follow((key) => {
    if (key === KEY) keptItems.set(read());
  });
}

export function changeItems(change: (items: readonly KeptItem[]) => KeptItem[]) {
  const items = change(read());
  if (items.length > 0) privateStorage.setItem(KEY, JSON.stringify(items));
  else privateStorage.removeItem(KEY);
  keptItems.set(items);
}

export function changeItem(id: string, changes: Partial<KeptItem>) {
  changeItems((items) => items.map((item) => (item.id === id ? { ...item, ...changes } : item)));
}

/** Whether this is a kept item with a copy, or lies in one. */
export function isKept({ link, ns, path }: Place): boolean {
  return link === undefined && keptItems.get().some(({ place, copy }) => copy && covers(place, ns, path));
}
