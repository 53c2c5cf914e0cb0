import type { Place } from '../places/place';
import { callApi } from './request';
import type { Item, MarkedItems, MarkOperation } from './schema';

/** Where an item is now, in the user's own terms. Fails with `not_found` if it is gone or not theirs to see. */
export function fetchItem(id: string): Promise<Item> {
  return callApi('get', '/items/{id}', { params: { path: { id } } });
}

export function placeOf({ ns, path }: Pick<Item, 'ns' | 'path'>): Place {
  return ns === 'home' ? { path } : { ns, path };
}

export function fetchMarks(): Promise<MarkedItems> {
  return callApi('get', '/marks');
}

export function changeMark(op: MarkOperation, { ns, path }: Place): Promise<void> {
  return callApi('post', '/marks', { body: { op, ns, path } });
}
