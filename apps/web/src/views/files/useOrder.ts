import { useState } from 'react';
import type { Order, SortKey } from '../../state/sorting';

const KEY = 'cloudsync.order';
const BY_NAME: Order = { by: 'name', isDescending: false };

/** The persisted sort order. Choosing the same column again reverses it. */
export function useOrder(): [Order, (by: string) => void, (order: Order) => void] {
  const [order, setOrder] = useState(read);
  const choose = (next: Order) => {
    localStorage.setItem(KEY, JSON.stringify(next));
    setOrder(next);
  };
  const orderBy = (by: string) => {
    // Time and size sort descending by default.
    const isDescending = by === order.by ? !order.isDescending : by !== 'name';
    choose({ by: by as SortKey, isDescending });
  };
  return [order, orderBy, choose];
}

function read(): Order {
  try {
    const order = JSON.parse(localStorage.getItem(KEY) ?? 'null') as Partial<Order> | null;
    const isKnown = order?.by !== undefined && ['name', 'size', 'modified'].includes(order.by);
    return isKnown ? { ...BY_NAME, ...order } : BY_NAME;
  } catch {
    return BY_NAME;
  }
}
