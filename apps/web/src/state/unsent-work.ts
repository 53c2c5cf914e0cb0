/** Holds signing out back until the user's work has reached the server, or they have saved or given it up. */
import { unsentEdits } from '../collab/unsent';
import { uploadsElsewhere } from '../upload/saved';
import { draftsOf, holders, keepDrafts, type NamedDraft } from './leftovers';
import { Store } from './store';

export interface UnsentWork {
  /** The names of the uploads and live edits, which are sent as soon as they can be. */
  sending: string[];
  /** Nothing sends these unasked. */
  drafts: NamedDraft[];
}

/** Other tabs do not report their progress. */
const POLL_MS = 500;

/** Set while signing out waits. */
export const awaitedWork = new Store<(UnsentWork & { answer: (leaves: boolean) => void }) | undefined>(
  undefined,
);

/** Resolves to true once nothing is unsent or the user leaves anyway, and to false if they stay. */
export async function waitForUnsent(login: string, home: string): Promise<boolean> {
  awaitedWork.get()?.answer(false);
  keepDrafts();
  const { promise: answered, resolve: answer } = Promise.withResolvers<boolean>();
  try {
    for (;;) {
      const work = await Promise.race([answered, findUnsent(login, home)]);
      if (typeof work === 'boolean') return work;
      if (work.sending.length + work.drafts.length === 0) return true;
      awaitedWork.set({ ...work, answer });
      await Promise.race([answered, new Promise((done) => setTimeout(done, POLL_MS))]);
    }
  } finally {
    if (awaitedWork.get()?.answer === answer) awaitedWork.set(undefined);
  }
}

async function findUnsent(login: string, home: string): Promise<UnsentWork> {
  // Without storage, nothing is stored.
  const stored = [unsentEdits(login), uploadsElsewhere(home)].map((names) => names.catch(() => []));
  const elsewhere = (await Promise.all(stored)).flat();
  const held = [...holders].flatMap((holder) => holder.unsent?.() ?? []);
  const unposted = [...holders].flatMap((holder) => holder.unposted?.(login) ?? []);
  return { sending: [...new Set([...elsewhere, ...held])], drafts: [...draftsOf(login), ...unposted] };
}
