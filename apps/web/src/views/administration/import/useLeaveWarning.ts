import { useEffect } from 'react';

/** Has the browser ask before a reload or a closed tab loses what only this page holds. */
export function useLeaveWarning(isHolding: boolean) {
  useEffect(() => {
    if (!isHolding) return undefined;
    const warn = (event: Event) => event.preventDefault();
    addEventListener('beforeunload', warn);
    return () => removeEventListener('beforeunload', warn);
  }, [isHolding]);
}
