import { useEffect, useEffectEvent } from 'react';
import { searchFrom, type View } from '../../places/address';
import { goTo } from '../../places/router';

/** Opens the search on `/`, which no name contains, unless the user is typing or in a dialog. */
export function useSearchKey(view: View) {
  const onKey = useEffectEvent((event: KeyboardEvent) => {
    if (event.key !== '/' || event.ctrlKey || event.metaKey) return;
    if (document.querySelector('dialog:modal, :focus:read-write') !== null) return;
    event.preventDefault();
    goTo(searchFrom(view));
    document.querySelector<HTMLElement>('.finder-box input')?.focus();
  });
  useEffect(() => {
    const listener = (event: KeyboardEvent) => onKey(event);
    window.addEventListener('keydown', listener);
    return () => window.removeEventListener('keydown', listener);
  }, []);
}
