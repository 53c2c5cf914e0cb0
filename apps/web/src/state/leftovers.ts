/** What a user leaves in this browser. Signing out removes it; a sign-in that expires keeps what is unsent. */

/** Something in this tab's memory that belongs to the user. */
export interface Holder {
  /** The names of the files whose changes only it has. */
  unsent?: () => string[];
  forget?: () => void;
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

/** The names of the files with unsent changes in this tab, or with a draft of this user. */
export function unsentNames(login: string): string[] {
  const held = [...holders].flatMap((holder) => holder.unsent?.() ?? []);
  const drafts = Object.keys(localStorage).filter((key) => isDraftOf(login, key));
  const nameIn = (key: string) => {
    const path = (JSON.parse(key.slice(DRAFT_PREFIX.length)) as string[]).at(-1) ?? '';
    return path.slice(path.lastIndexOf('/') + 1);
  };
  return [...held, ...drafts.map(nameIn)];
}

/** Whether a key holds another person's unsent work, or belongs to another app on this origin. */
function isOthers(login: string, home: string, key: string): boolean {
  const isOwn = isDraftOf(login, key) || key.endsWith(`.${home}`);
  return !key.startsWith('cloudsync.') || (WORK.test(key) && !isOwn);
}

export function hasOthersKeys(login: string, home: string): boolean {
  return Object.keys(localStorage).some((key) => isOthers(login, home, key));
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
  for (const storage of [localStorage, sessionStorage]) {
    for (const key of Object.keys(storage)) {
      if (!SETTINGS.test(key) && !isOthers(login, home, key)) storage.removeItem(key);
    }
  }
}
