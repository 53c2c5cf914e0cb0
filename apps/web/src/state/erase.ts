/**
 * Chromium leaves deleted records, files and responses on disk, even of a deleted database. Only `Clear-Site-Data`
 * removes them, and it takes all that the origin has stored, whoever owns it.
 */
import { signOut } from '../api/account';
import { ownersOfEdits } from '../collab/unsent';
import { BASE } from '../places/base';
import { ownersOfUploads } from '../upload/saved';
import { hasOthersKeys, saveSettings } from './leftovers';
import { hasIncoming, registerServiceWorker } from './offline';
import { closeNotifications } from './push';

/** Ends the session, and has the browser erase its storage unless that holds something of others. */
export async function signOutAndErase(login: string, home: string): Promise<void> {
  if (await holdsOthersData(login, home).catch(() => true)) return signOut(false);
  // Erasing ends the service worker with its subscription, and then nothing could close these.
  await closeNotifications().catch(() => undefined);
  const restoreSettings = saveSettings();
  try {
    await signOut(true);
  } finally {
    restoreSettings();
    registerServiceWorker();
  }
}

async function holdsOthersData(login: string, home: string): Promise<boolean> {
  // Below a path, the origin is shared with other apps.
  if (BASE !== '') return true;
  return (
    (await indexedDB.databases()).some(({ name }) => !name?.startsWith('cloudsync.')) ||
    (await hasIncoming()) ||
    (await ownersOfEdits()).some((owner) => owner !== login) ||
    (await ownersOfUploads()).some((owner) => owner !== home) ||
    hasOthersKeys(login, home)
  );
}
