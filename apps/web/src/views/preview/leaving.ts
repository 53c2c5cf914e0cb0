import { createContext, use, useEffect, type Dispatch, type SetStateAction } from 'react';

/** A navigation guard, run before the user leaves a file. It calls `leave` now or later. */
export type LeaveGuard = (leave: () => void) => void;

export const LeaveGuardContext = createContext<Dispatch<SetStateAction<LeaveGuard | undefined>>>(
  () => undefined,
);

/** Installs a navigation guard. While one is installed, the file stays on screen whatever happens to it. */
export function useLeaveGuard(guard: LeaveGuard) {
  const setGuard = use(LeaveGuardContext);
  useEffect(() => {
    setGuard(() => guard);
    return () => setGuard(undefined);
  }, [guard, setGuard]);
}
