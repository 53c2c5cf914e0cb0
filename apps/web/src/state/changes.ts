import { useQueryClient, type QueryClient } from '@tanstack/react-query';
import { useMemo } from 'react';
import { makeChange, makeChanges, previewMove, tryChanges } from '../api/files';
import { Problem } from '../api/problem';
import type { Change, Entry, MoveLosses, Outcome, Removed, SharedFolder } from '../api/schema';
import { storeBytes } from '../api/text';
import { childOf, HOME, isSame, nameOf, type Place } from '../places/place';
import { quoted } from '../text/text';
import { counted, t, type Words } from '../words/words';
import { COPIES_MAX, deliver, type Arrival, type Arrived, type Refusal } from './arrivals';
import { findExposed } from './exposure';
import { patchFolder, refreshFolders } from './folder';
import { Spellings } from './names';
import { notify, notifyProblem } from './notices';
import { confirm } from './questions';
import { findTree } from './tree';

/** File operations with their UI feedback: the folder updates, and a toast offers undo. */
export function useChanges() {
  const client = useQueryClient();
  return useMemo(() => new Changes(client), [client]);
}

export class Changes {
  readonly #client: QueryClient;

  constructor(client: QueryClient) {
    this.#client = client;
  }

  /** Returns the new folder. Throws on failure, like all operations started from a dialog. */
  async createFolder(folder: Place, name: string): Promise<{ id: string; place: Place }> {
    const place = childOf(folder, await new Spellings(folder).ofName(name));
    const { id = '' } = await makeChange(folder, { op: 'mkdir', path: place.path });
    await refreshFolders(this.#client);
    return { id, place };
  }

  /** Creates an empty file, and returns its place. */
  async createFile(folder: Place, name: string): Promise<Place> {
    const file = childOf(folder, await new Spellings(folder).ofName(name));
    await storeBytes(file, new Uint8Array(), '', 'new');
    await refreshFolders(this.#client);
    return file;
  }

  async rename(folder: Place, entry: Entry, typed: string) {
    const spelled = await new Spellings(folder).ofName(typed);
    const name = spelled === entry.name ? typed : spelled;
    const [path, to] = [childOf(folder, entry.name).path, childOf(folder, name).path];
    await makeChange(folder, { op: 'move', path, to });
    const renamed = (each: Entry) => (each.id === entry.id ? { ...each, name } : each);
    patchFolder(this.#client, folder, (entries) => entries.map(renamed));
    void refreshFolders(this.#client);
  }

  /** Moves entries to another folder, which may be in another tree. */
  async move(folder: Place, entries: readonly Entry[], target: Place) {
    if (!(await confirmMove(folder, entries, target))) return;
    const { arrived, refused } = await deliver(folder, await arrivalsOf('move', folder, entries, target));
    this.#drop(
      folder,
      arrived.map(({ arrival }) => arrival.entry),
    );
    report(refused, '{what} could not be moved.');
    if (arrived.length === 0) return;
    const back = arrived.map(({ arrival: { entry }, at }) =>
      arrivalOf('move', entry, at, childOf(folder, entry.name)),
    );
    const undo = { label: t('Undo'), run: () => this.#undo(target, back, '{what} could not be moved.') };
    const folderName = nameOf(target) === '' ? t('the top folder') : quoted(nameOf(target));
    const text = t('{what} moved to {folder}.', { what: describeArrived(arrived), folder: folderName });
    // Moving it back would not bring back what it has replaced.
    notify(text, arrived.some(({ hasReplaced }) => hasReplaced) ? undefined : undo);
  }

  /** Copies entries to a folder, which may be in another tree. In their own folder, the copies are numbered. */
  async copy(folder: Place, entries: readonly Entry[], target: Place) {
    const { arrived, refused } = await deliver(folder, await arrivalsOf('copy', folder, entries, target));
    const isPartial = refused.some(({ problem }) => problem.reason === 'copied_without_closed');
    report(refused, isPartial ? '{what} could not be copied in full.' : '{what} could not be copied.');
    if (arrived.length > 0)
      notify(t('{what} copied.', { what: describeEntries(arrived.map(({ arrival }) => arrival.entry)) }));
    await refreshFolders(this.#client);
  }

  /** Moves entries to the trash. Returns whether any went there. */
  async remove(folder: Place, entries: readonly Entry[]): Promise<boolean> {
    const question = (what: string) => ({
      title: t('Delete {what}?', { what: describeEntries(entries) }),
      text: t(
        'Everyone else will lose access to {what}, and links will stop working. Restoring from the trash brings both back.',
        { what },
      ),
      submit: t('Delete'),
    });
    if (!(await confirmEndOfAccess(findExposed(folder, entries), question))) return false;
    const results = await tryChanges(
      folder,
      entries.map(({ name }): Change => ({ op: 'remove', path: childOf(folder, name).path })),
    );
    const gone: [Entry, number][] = [];
    const refused: Refusal[] = [];
    entries.forEach((entry, index) => {
      const result = results[index];
      if (result instanceof Problem) refused.push({ name: entry.name, problem: result });
      else if (result) gone.push([entry, result.removed ?? 0]);
    });
    this.#drop(
      folder,
      gone.map(([entry]) => entry),
    );
    report(refused, '{what} could not be deleted.');
    if (gone.length === 0) return false;
    const undo = async () => {
      const tree = await findTree(folder);
      const back = gone.map(([entry, removed]) => restoring(removed, entry, childOf(tree, entry.name)));
      await this.#undo(tree, back, '{what} could not be restored.');
    };
    const text = t('{what} moved to the trash.', { what: describeEntries(gone.map(([entry]) => entry)) });
    // A link does not reach the trash.
    notify(text, folder.link === undefined ? { label: t('Undo'), run: undo } : undefined);
    return true;
  }

  /** Adds a shared folder to the user's own files. If its name is taken, it is numbered. */
  async addToHome({ ns, name }: SharedFolder) {
    for (let number = 1; ; number++) {
      const { path } = childOf(HOME, number === 1 ? name : `${name} (${number})`);
      const outcomes = await makeChanges(HOME, [{ op: 'mount', path, shared: ns }]);
      if (outcomes[0]?.problem?.code === 'exists' && number < COPIES_MAX) continue;
      throwFirst(outcomes);
      notify(t('{name} is in My files.', { name: quoted(nameOf({ path })) }));
      return refreshFolders(this.#client);
    }
  }

  /** Restores entries from a tree's trash, into `folder` if given. Returns false if the only one needs another folder. */
  async restoreRemoved(tree: Place, rows: readonly Removed[], folder?: Place): Promise<boolean> {
    const arrivals = rows.map((row) => {
      const entry = { name: nameOf(row), kind: row.kind };
      const to = folder ? childOf(folder, entry.name) : { ...tree, path: row.path };
      return restoring(row.removed, entry, to, folder !== undefined);
    });
    const { arrived, refused } = await deliver(tree, arrivals);
    const isHomeless = rows.length === 1 && !folder && refused[0]?.problem.code === 'not_found';
    if (!isHomeless) report(refused, '{what} could not be restored.');
    if (arrived.length > 0) notify(t('{name} restored.', { name: describeArrived(arrived) }));
    await refreshFolders(this.#client);
    return !isHomeless;
  }

  async restoreVersion(file: Place, version: number) {
    await makeChange(file, { op: 'restore_version', path: file.path, version });
    await refreshFolders(this.#client);
  }

  /** Takes entries that have left a folder out of its list. */
  #drop(folder: Place, entries: readonly Arrival['entry'][]) {
    const gone = new Set(entries.map(({ id }) => id));
    patchFolder(this.#client, folder, (known) => known.filter(({ id }) => !gone.has(id)));
    void refreshFolders(this.#client);
  }

  async #undo(source: Place, arrivals: readonly Arrival[], failure: Words) {
    report((await deliver(source, arrivals)).refused, failure);
    await refreshFolders(this.#client);
  }
}

/** Asks before a change that ends access to what is shared or linked. */
async function confirmEndOfAccess(
  exposed: Promise<string[]>,
  question: (what: string) => Parameters<typeof confirm>[0],
): Promise<boolean> {
  const names = await exposed;
  const [first] = names;
  if (first === undefined) return true;
  const what = names.length === 1 ? quoted(first) : counted(names.length, 'item');
  return confirm(question(what));
}

/** The entries arrive under their names as the target spells them. */
function arrivalsOf(
  op: 'move' | 'copy',
  folder: Place,
  entries: readonly Entry[],
  target: Place,
): Promise<Arrival[]> {
  const spellings = new Spellings(target);
  return Promise.all(
    entries.map(async (entry) =>
      arrivalOf(op, entry, childOf(folder, entry.name), childOf(target, await spellings.ofName(entry.name))),
    ),
  );
}

function arrivalOf(op: 'move' | 'copy', entry: Arrival['entry'], from: Place, to: Place): Arrival {
  const tree = from.ns === to.ns ? {} : { to_ns: to.ns ?? 'home' };
  const change = (path: string): Change => ({ op, path: from.path, to: path, ...tree });
  return { entry, to, change, isDuplicate: op === 'copy' && isSame(from, to) };
}

/** Unless it `isElsewhere`, the server knows best where the entry belongs. */
function restoring(removed: number, entry: Arrival['entry'], to: Place, isElsewhere = false): Arrival {
  const change = (path: string): Change => ({
    op: 'restore_removed',
    removed,
    ...((isElsewhere || path !== to.path) && { to: path }),
  });
  return { entry, to, change };
}

function throwFirst(outcomes: Outcome[]) {
  const refused = outcomes.find((outcome) => !outcome.ok)?.problem;
  if (refused) throw new Problem(refused);
}

function describeEntries(entries: readonly { name: string }[]): string {
  const [first] = entries;
  return entries.length === 1 && first ? quoted(first.name) : counted(entries.length, 'item');
}

/** By the names that they have now. */
function describeArrived(arrived: readonly Arrived[]): string {
  return describeEntries(arrived.map(({ at }) => ({ name: nameOf(at) })));
}

/** Says what was left undone. `failure` is the sentence for several entries. */
function report(refused: readonly Refusal[], failure: Words) {
  const [first] = refused;
  if (first === undefined) return;
  const several = `${t(failure, { what: counted(refused.length, 'item') })} ${quoted(first.name)}: `;
  notifyProblem((refused.length > 1 ? several : '') + first.problem.message);
}

/** Asks before links or memberships end with a move. */
async function confirmMove(folder: Place, entries: readonly Entry[], target: Place): Promise<boolean> {
  const losses = previewMove(
    folder,
    entries.map(({ name }) => name),
    target,
  );
  const ask = (kind: keyof MoveLosses, describe: (what: string) => string) =>
    confirmEndOfAccess(
      losses.then((found) => found[kind]),
      (what) => ({
        title: t('Move {what}?', { what: describeEntries(entries) }),
        text: `${describe(what)} ${t('Moving it back does not restore them.')}`,
        submit: t('Move'),
      }),
    );
  return (
    (await ask('certain', (what) =>
      t('Links to {what} will stop working, or people will lose access.', { what }),
    )) &&
    ask('unknown', (what) => t('Any links and shares that others have made of {what} will end.', { what }))
  );
}
