/** What a user leaves in this browser. Signing out removes it; a sign-in that expires keeps what is unsent. */
import { privateStorage } from './private-storage';

/** Something in this tab's memory that belongs to the user. */
export interface Holder {
  /** The names of the files whose changes only it has. */
  unsent?: () => string[];
  /** The comments that a user has typed and not posted. */
  unposted?: (login: string) => NamedDraft[];
  /** Stores its draft now. */
  keep?: () => void;
  forget?: () => void;
}

export interface NamedDraft {
  key: string;
  /** Of its file. */
  name: string;
  text: string;
  isComment?: boolean;
}

export const holders = new Set<Holder>();

/** Begins the key of a text draft, which goes on with the JSON of its login, link, namespace and path. */
export const DRAFT_PREFIX = 'cloudsync.draft:';

/** The browser's own settings. */
const SETTINGS = /^cloudsync\.(language|data-saver|shape|order|photo-zoom)$/;
/** Unsent work, which stays if it is somebody else's. */
const WORK = /^cloudsync\.(draft:|favourites\.|recent\.)/;

function isDraftOf(login: string, key: string): boolean {
  return key.startsWith(`${DRAFT_PREFIX}[${JSON.stringify(login)},`);
}

export function keepDrafts() {
  for (const holder of holders) holder.keep?.();
}

export function draftsOf(login: string): NamedDraft[] {
  const keys = privateStorage.keys().filter((key) => isDraftOf(login, key));
  return keys.map((key) => {
    const path = (JSON.parse(key.slice(DRAFT_PREFIX.length)) as string[]).at(-1) ?? '';
    const { text = '' } = JSON.parse(privateStorage.getItem(key) ?? '{}') as { text?: string };
    return { key, name: path.slice(path.lastIndexOf('/') + 1), text };
  });
}

/** Whether a key holds another person's unsent work, or belongs to another app on this origin. */
function isOthers(login: string, home: string, key: string): boolean {
  const isOwn = isDraftOf(login, key) || key.endsWith(`.${home}`);
  return !key.startsWith('cloudsync.') || (WORK.test(key) && !isOwn);
}

export function hasOthersKeys(login: string, home: string): boolean {
  return [...Object.keys(localStorage), ...privateStorage.keys()].some((key) => isOthers(login, home, key));
}

/** Returns a function that stores the present settings again. */
export function saveSettings(): () => void {
  const keys = Object.keys(localStorage).filter((key) => SETTINGS.test(key));
  const settings = keys.map((key) => [key, localStorage.getItem(key) ?? ''] as const);
  return () => {
    for (const [key, value] of settings) {
      // A tab hears late that the storage was erased, and until then skips a write that changes nothing.
      localStorage.removeItem(key);
      localStorage.setItem(key, value);
    }
  };
}

/** Removes every key that has no reason to stay. */
export function forgetLeftovers(login: string, home: string) {
  for (const holder of holders) holder.forget?.();
  const isLeft = (key: string) => !SETTINGS.test(key) && !isOthers(login, home, key);
  for (const storage of [localStorage, sessionStorage]) {
    for (const key of Object.keys(storage).filter(isLeft)) storage.removeItem(key);
  }
  for (const key of privateStorage.keys().filter(isLeft)) privateStorage.removeItem(key);
}
