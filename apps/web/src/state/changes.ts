import { useQueryClient, type QueryClient } from '@tanstack/react-query';
import { useMemo } from 'react';
import { makeChange, makeChanges, previewMove } from '../api/files';
import { Problem, toProblem } from '../api/problem';
import type { Change, Entry, MoveLosses, Outcome, Removed, SharedFolder } from '../api/schema';
import { storeBytes } from '../api/text';
import { childOf, HOME, nameOf, type Place } from '../places/place';
import { quoted } from '../text/text';
import { counted, t } from '../words/words';
import { findExposed } from './exposure';
import { patchFolder, refreshFolders } from './folder';
import { Spellings } from './names';
import { notify, notifyProblem } from './notices';
import { confirm } from './questions';
import { findTree } from './tree';
import { copyName } from '../upload/names';

/** File operations with their UI feedback: the folder updates, and a toast offers undo. */
export function useChanges() {
  const client = useQueryClient();
  return useMemo(() => new Changes(client), [client]);
}

/** Maximum number of numbered copies of one name in a folder. */
const COPIES_MAX = 100;

export class Changes {
  readonly #client: QueryClient;

  constructor(client: QueryClient) {
    this.#client = client;
  }

  /** Returns the new folder's id. Throws on failure, like all operations started from a dialog. */
  async createFolder(folder: Place, name: string): Promise<string> {
    const { path } = childOf(folder, await new Spellings(folder).ofName(name));
    const { id = '' } = await makeChange(folder, { op: 'mkdir', path });
    await refreshFolders(this.#client);
    return id;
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
    const spelled = await spellIn(target, entries);
    const move =
      (from: Place, to: Place) =>
      ({ name }: Entry): Change => {
        const { path } = childOf(to, spelled.get(name) ?? name);
        const change = { op: 'move' as const, path: childOf(from, name).path, to: path };
        return from.ns === to.ns ? change : { ...change, to_ns: to.ns ?? 'home' };
      };
    const moved = await this.#each(folder, entries, move(folder, target));
    if (moved.length === 0) return;
    const names = moved.map(([entry]) => entry);
    const folderName = nameOf(target) === '' ? t('the top folder') : quoted(nameOf(target));
    const undo = () => this.#undo(this.#each(target, names, move(target, folder)));
    notify(t('{what} moved to {folder}.', { what: describeEntries(names), folder: folderName }), {
      label: t('Undo'),
      run: undo,
    });
  }

  /** Copies entries to a folder, which may be in another tree. If a name is taken, the copy is numbered. */
  async copy(folder: Place, files: readonly Entry[], target: Place) {
    const to_ns = target.ns ?? 'home';
    const spelled = await spellIn(target, files);
    let left = files;
    for (let number = 1; left.length > 0 && number <= COPIES_MAX; number++) {
      const copy = ({ name }: Entry): Change => {
        const path = childOf(folder, name).path;
        const wanted = spelled.get(name) ?? name;
        const to = childOf(target, number === 1 ? wanted : copyName(wanted, number)).path;
        return { op: 'copy', path, to, ...(folder.ns !== target.ns && { to_ns }) };
      };
      const outcomes = await makeChanges(folder, left.map(copy));
      throwFirst(outcomes.filter(({ problem }) => problem?.code !== 'exists'));
      left = left.filter((_, index) => !outcomes[index]?.ok);
    }
    notify(t('{what} copied.', { what: describeEntries(files) }));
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
    const change = ({ name }: Entry): Change => ({ op: 'remove', path: childOf(folder, name).path });
    const gone = await this.#each(folder, entries, change);
    if (gone.length === 0) return false;
    const restores = gone.map(([, { removed = 0 }]): Change => ({ op: 'restore_removed', removed }));
    const undo = () =>
      this.#undo(
        findTree(folder)
          .then((tree) => makeChanges(tree, restores))
          .then(throwFirst),
      );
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

  /** Restores an entry from the trash, into `folder` if given. */
  async restoreRemoved(tree: Place, removed: Removed, folder?: Place) {
    const name = nameOf({ path: removed.path });
    const to = folder && childOf(folder, name).path;
    const change: Change = { op: 'restore_removed', removed: removed.removed };
    await makeChange(tree, to === undefined ? change : { ...change, to });
    notify(t('{name} restored.', { name: quoted(name) }));
    await refreshFolders(this.#client);
  }

  async restoreVersion(file: Place, version: number) {
    await makeChange(file, { op: 'restore_version', path: file.path, version });
    await refreshFolders(this.#client);
  }

  /** Applies a change to each entry, removes the successful ones from the list, and reports failures. */
  async #each(folder: Place, entries: readonly Entry[], change: (entry: Entry) => Change) {
    const done: [Entry, Outcome][] = [];
    const refused: [Entry, Problem][] = [];
    try {
      const outcomes = await makeChanges(folder, entries.map(change));
      entries.forEach((entry, index) => {
        const outcome = outcomes[index];
        if (outcome?.ok) done.push([entry, outcome]);
        else if (outcome?.problem) refused.push([entry, new Problem(outcome.problem)]);
      });
    } catch (error) {
      notifyProblem(error);
    }
    const [first] = refused;
    if (first !== undefined) notifyProblem(summary(first, refused.length));
    const gone = new Set(done.map(([entry]) => entry.id));
    patchFolder(this.#client, folder, (known) => known.filter((entry) => !gone.has(entry.id)));
    void refreshFolders(this.#client);
    return done;
  }

  async #undo(work: Promise<unknown>) {
    try {
      await work;
    } catch (error) {
      notifyProblem(error);
    }
    await refreshFolders(this.#client);
  }
}

/** Asks before a change that ends access to what is shared or linked. */
async function confirmEndOfAccess(
  exposed: Promise<string[]>,
  question: (what: string) => Parameters<typeof confirm>[0],
): Promise<boolean> {
  let names;
  try {
    names = await exposed;
  } catch (error) {
    notifyProblem(error);
    return false;
  }
  const [first] = names;
  if (first === undefined) return true;
  const what = names.length === 1 ? quoted(first) : counted(names.length, 'item');
  return confirm(question(what));
}

/** How a folder spells the names of entries that are about to arrive. */
async function spellIn(target: Place, entries: readonly Entry[]): Promise<Map<string, string>> {
  const spellings = new Spellings(target);
  return new Map(
    await Promise.all(entries.map(async ({ name }) => [name, await spellings.ofName(name)] as const)),
  );
}

function throwFirst(outcomes: Outcome[]) {
  const refused = outcomes.find((outcome) => !outcome.ok)?.problem;
  if (refused) throw new Problem(refused);
}

function describeEntries(entries: readonly Entry[]): string {
  const [first] = entries;
  return entries.length === 1 && first ? quoted(first.name) : counted(entries.length, 'item');
}

function summary([entry, problem]: [Entry, Problem], count: number): Problem {
  if (count === 1) return problem;
  const failure = t('{what} could not be moved.', { what: counted(count, 'item') });
  return toProblem(`${failure} ${quoted(entry.name)}: ${problem.message}`);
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
