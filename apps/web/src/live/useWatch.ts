import { createContext, use, useEffect, useState, useSyncExternalStore } from 'react';
import type { Place } from '../places/place';
import { Live, type WatchUpdate } from './live';

export const LiveContext = createContext<Live | undefined>(undefined);

/** A live connection for the lifetime of the component. */
export function useLiveConnection(apiBase: string, onSessionSuspect: () => void): Live {
  const [live] = useState(() => new Live(apiBase, onSessionSuspect));
  useEffect(() => {
    live.start();
    return () => live.stop();
  }, [live]);
  return live;
}

/** The latest update for a location. */
export function useWatch({ ns, path }: Place): WatchUpdate | undefined {
  const live = use(LiveContext);
  const [update, setUpdate] = useState<WatchUpdate>();
  useEffect(() => {
    return live?.watch(ns === undefined ? { path } : { ns, path }, setUpdate);
  }, [live, ns, path]);
  return update;
}

/** True while live updates are interrupted. */
export function useIsDisconnected(): boolean {
  const live = use(LiveContext);
  return useSyncExternalStore(
    live?.subscribe ?? (() => () => undefined),
    () => live?.isDisconnected ?? false,
  );
}
