import { useState } from 'react';
import { useSession } from '../../state/session';

/** Whether to show an administrator the first steps, and a function that hides them in this browser. */
export function useChecklist(): [isShown: boolean, dismiss: () => void] {
  const { is_admin, home } = useSession();
  const key = `cloudsync.checklist.${home}`;
  const [isDismissed, setDismissed] = useState(() => localStorage.getItem(key) !== null);
  const dismiss = () => {
    setDismissed(true);
    localStorage.setItem(key, 'dismissed');
  };
  return [is_admin && !isDismissed, dismiss];
}
