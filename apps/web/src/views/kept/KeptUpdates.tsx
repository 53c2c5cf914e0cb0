import { useQueryClient } from '@tanstack/react-query';
import { useEffect, useEffectEvent, useRef } from 'react';
import { toProblem } from '../../api/problem';
import { keptItems } from '../../kept/items';
import { stopKeeping, update } from '../../kept/keeper';
import { useWatch } from '../../live/useWatch';
import { parentOf, type Place } from '../../places/place';
import { quietly } from '../../state/act';
import { isSavingData } from '../../state/device';
import { useSession } from '../../state/session';
import { useStore } from '../../state/store';

/** Leaves half of a connection's watches to the views. All items are updated when any watch reports. */
const WATCH_COUNT_MAX = 16;
/** A drive that changes all the time must not be listed all the time. */
const PAUSE_MS = 30_000;

/** Updates the offline files while the app is visible: when it connects, and when their folders change. */
export function KeptUpdates() {
  const { home } = useSession();
  const items = useStore(keptItems);
  const others = items
    .filter(({ owner }) => owner !== home)
    .map(({ id }) => id)
    .join();
  useEffect(() => {
    if (others !== '') quietly(stopKeeping(others.split(',')));
  }, [others]);
  const own = () =>
    keptItems
      .get()
      .filter(({ owner }) => owner === home)
      .map(({ id }) => id);
  const onChange = useThrottled(() => update(own(), !document.hidden && !isSavingData()));
  const onRefusal = useEffectEvent(() => quietly(update(own(), false)));
  const queries = useQueryClient().getQueryCache();
  useEffect(
    () =>
      queries.subscribe((event) => {
        if (
          event.type === 'updated' &&
          event.action.type === 'error' &&
          toProblem(event.action.error).code === 'denied'
        )
          onRefusal();
      }),
    [queries],
  );
  const folders = items.map(({ place, kind }) => (kind === 'dir' ? place : parentOf(place)));
  const watched = new Map(folders.map((place) => [JSON.stringify([place.ns, place.path]), place]));
  return [...watched]
    .slice(0, WATCH_COUNT_MAX)
    .map(([key, place]) => <Watch key={key} place={place} onChange={onChange} />);
}

function Watch({ place, onChange }: { place: Place; onChange: () => void }) {
  const position = useWatch(place);
  const changed = useEffectEvent(onChange);
  useEffect(() => {
    if (position) changed();
  }, [position]);
  return null;
}

/** Runs at once, and again after a pause if it was called meanwhile. */
function useThrottled(run: () => Promise<void>): () => void {
  const state = useRef({ isBusy: false, isDue: false });
  const call = async () => {
    state.current.isDue = true;
    if (state.current.isBusy) return;
    state.current.isBusy = true;
    while (state.current.isDue) {
      state.current.isDue = false;
      await run().catch(() => undefined);
      await new Promise((done) => setTimeout(done, PAUSE_MS));
    }
    state.current.isBusy = false;
  };
  return () => quietly(call());
}
