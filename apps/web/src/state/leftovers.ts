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

/** Removes every key of the app that has no reason to stay. Other apps may share the origin. */
export function forgetLeftovers(login: string, home: string) {
  for (const holder of holders) holder.forget?.();
  const isOwn = (key: string) => isDraftOf(login, key) || key.endsWith(`.${home}`);
  const stays = (key: string) => SETTINGS.test(key) || (WORK.test(key) && !isOwn(key));
  for (const storage of [localStorage, sessionStorage]) {
    for (const key of Object.keys(storage)) {
      if (key.startsWith('cloudsync.') && !stays(key)) storage.removeItem(key);
    }
  }
}
