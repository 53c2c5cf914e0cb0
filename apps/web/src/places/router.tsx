import { useMemo, useSyncExternalStore, type ComponentProps, type MouseEvent } from 'react';
import { addressOf, idQuery, viewOf, type View } from './address';

const listeners = new Set<() => void>();

function subscribe(listener: () => void) {
  listeners.add(listener);
  window.addEventListener('popstate', listener);
  return () => {
    listeners.delete(listener);
    window.removeEventListener('popstate', listener);
  };
}

/** Marks the history entries whose id this page has added. Unlike one from elsewhere, it needs no lookup. */
const THIS_PAGE = performance.timeOrigin;

function currentQuery(): string {
  return history.state === THIS_PAGE ? '' : location.search;
}

/** Adds the id of the item on display to the address, so that it works for others and after a rename. */
export function showItemId(id: string) {
  history.replaceState(THIS_PAGE, '', location.pathname + idQuery(id) + location.hash);
  for (const listener of listeners) listener();
}

/** Navigates to a view, adding a history entry. */
export function goTo(view: View) {
  const address = addressOf(view);
  if (address !== location.pathname + currentQuery()) history.pushState(null, '', address);
  for (const listener of listeners) listener();
}

/** Changes the current view without adding a history entry. */
export function replaceView(view: View) {
  history.replaceState(null, '', addressOf(view));
  for (const listener of listeners) listener();
}

/** The view that the current URL selects. */
export function useView(): View {
  const pathname = useSyncExternalStore(subscribe, () => location.pathname);
  const query = useSyncExternalStore(subscribe, currentQuery);
  return useMemo(() => viewOf(pathname, query), [pathname, query]);
}

/** True for a click that a browser would follow in this tab. */
export function isPlainClick(event: MouseEvent): boolean {
  return event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey;
}

export function ViewLink({ to, onClick, ...props }: { to: View } & Omit<ComponentProps<'a'>, 'href'>) {
  const follow = (event: MouseEvent<HTMLAnchorElement>) => {
    onClick?.(event);
    if (event.defaultPrevented || !isPlainClick(event)) return;
    event.preventDefault();
    goTo(to);
  };
  return <a {...props} href={addressOf(to)} onClick={follow} />;
}
