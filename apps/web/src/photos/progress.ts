/** How far a photo backup has come. A page cannot keep the chosen photos, so the next one says that some were left. */
import { Store } from '../state/store';

export interface Backup {
  total: number;
  /** Stored already, on their way, or chosen twice. */
  skipped: number;
  queued: number;
  /** Set while photos are being checked. */
  stop?: (() => void) | undefined;
  error?: unknown;
}

const KEY = 'cloudsync.backup';

/** The latest backup, until the user dismisses it. */
export const backup = new Store<Backup | undefined>(undefined);

export function showBackup(progress: Backup) {
  const left = progress.total - progress.skipped - progress.queued;
  if (progress.stop && left > 0) localStorage.setItem(KEY, String(left));
  else localStorage.removeItem(KEY);
  backup.set({ ...progress });
}

export function forgetBackup() {
  backup.get()?.stop?.();
  localStorage.removeItem(KEY);
  backup.set(undefined);
}

/** Runs a backup's check. Meanwhile other tabs do not take it for interrupted, and leaving needs a confirmation. */
export async function whileChecking(check: () => Promise<void>) {
  const confirmLeave = (event: Event) => event.preventDefault();
  addEventListener('beforeunload', confirmLeave);
  await ('locks' in navigator ? navigator.locks.request(KEY, { mode: 'shared' }, check) : check());
  removeEventListener('beforeunload', confirmLeave);
}

/** How many photos a closed page has left unchecked. They are reported once. */
export async function takeInterrupted(): Promise<number> {
  const left = Number(localStorage.getItem(KEY));
  const held = left > 0 && 'locks' in navigator ? (await navigator.locks.query()).held : [];
  if (held?.some(({ name }) => name === KEY)) return 0;
  localStorage.removeItem(KEY);
  return left;
}
