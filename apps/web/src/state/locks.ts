import { useQuery, useQueryClient } from '@tanstack/react-query';
import { use } from 'react';
import { checkDocument, type FileId } from '../api/collab';
import { fetchLocks, releaseLock, takeLock } from '../api/locks';
import type { HeldLock } from '../api/schema';
import { childOf, type Place } from '../places/place';
import { formatFullTime, quoted } from '../text/text';
import { t } from '../words/words';
import { keys } from './keys';
import { notifyProblem } from './notices';
import { confirm } from './questions';
import { SessionContext } from './session';

/** No journal announces a lock, so they are read when a folder is opened and when the window gets the focus. */
function useLockList(folder: Place, isReader: boolean): readonly HeldLock[] {
  const { data } = useQuery({
    queryKey: keys.locks(folder),
    queryFn: () => fetchLocks(folder),
    enabled: isReader && folder.link === undefined,
  });
  return data ?? [];
}

/** The lock on an entry of the open folder, or on a folder above it. */
export function useLock(folder: Place, name: string): HeldLock | undefined {
  const locks = useLockList(folder, false);
  return locks.find((lock) => lock.name === name) ?? locks.find((lock) => lock.name === '');
}

/** Names the lock that keeps the user from editing a file, if there is one. */
export function useObstacle(file: FileId, isRefused: boolean): string | undefined {
  const { data, isSuccess, isFetchedAfterMount } = useQuery({
    queryKey: keys.obstacle(file.id),
    queryFn: ({ signal }) => checkDocument(file, signal),
    enabled: isRefused,
    staleTime: 0,
  });
  // An earlier answer may name a lock that has ended.
  const lock = isSuccess && isFetchedAfterMount ? data.lock : undefined;
  return isRefused && lock ? describeLock(lock) : undefined;
}

/** The locks on a folder's entries, for menus. Link guests see none. */
export function useLocks(folder: Place) {
  const client = useQueryClient();
  const login = use(SessionContext)?.login;
  const locks = useLockList(folder, true);
  const on = (name: string) => locks.filter((lock) => lock.name === name);
  const foreign = (name: string) => on(name).find(({ holder }) => holder.login !== login);
  const settle = (change: Promise<void>) =>
    change.catch(notifyProblem).then(() => client.invalidateQueries({ queryKey: keys.locks(folder) }));
  const unlock = async (name: string) => {
    const lock = foreign(name) ?? on(name).find(({ by_program }) => by_program);
    const warning = t('Changes that have not been saved yet may then be lost or end in a conflict.');
    const title = t('Unlock {name}?', { name: quoted(name) });
    if (lock && !(await confirm({ title, text: `${describeLock(lock)}. ${warning}`, submit: t('Unlock') })))
      return;
    await settle(releaseLock(childOf(folder, name), foreign(name) !== undefined));
  };
  return {
    isLocked: (name: string) => on(name).length > 0,
    isForeign: (name: string) => foreign(name) !== undefined,
    lock: (name: string) => settle(takeLock(childOf(folder, name))),
    unlock,
  };
}

export function describeLock({ holder, by_program, expires }: HeldLock): string {
  const who = holder.name || holder.login;
  return by_program
    ? t('{who} has this open in a program', { who })
    : t('Locked by {who} until {time}', { who, time: formatFullTime(expires) });
}
