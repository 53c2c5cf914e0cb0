import { createContext, use, useEffect, type Dispatch, type SetStateAction } from 'react';

/** A navigation guard, run before the user leaves a file. It calls `leave` now or later. */
export type Doorkeeper = (leave: () => void) => void;

export const DoorContext = createContext<Dispatch<SetStateAction<Doorkeeper | undefined>>>(() => undefined);

/** Installs a navigation guard. While one is installed, the file stays on screen whatever happens to it. */
export function useDoor(keeper: Doorkeeper) {
  const setKeeper = use(DoorContext);
  useEffect(() => {
    setKeeper(() => keeper);
    return () => setKeeper(undefined);
  }, [keeper, setKeeper]);
}
