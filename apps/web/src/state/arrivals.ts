/** Puts entries into folders, by a move, a copy or a restore. This is where a taken name is settled. */
import { fetchEntry, tryChanges } from '../api/files';
import { Problem, toProblem } from '../api/problem';
import type { Change, Entry } from '../api/schema';
import { childOf, nameOf, parentOf, type Place } from '../places/place';
import { quoted } from '../text/text';
import { copyName } from '../upload/names';
import { counted, t } from '../words/words';
import { findExposed } from './exposure';
import { Spellings } from './names';
import { askAboutName, confirm, type NameAnswer } from './questions';

/** Maximum number of numbered copies of one name in a folder. */
export const COPIES_MAX = 100;

export interface Arrival {
  entry: Pick<Entry, 'name' | 'kind'> & { id?: string };
  /** Where it should be. */
  to: Place;
  /** The change that puts it at a path in the tree of `to`. */
  change: (path: string) => Change;
  /** It is a copy in its original's folder, which gets a number without a question. */
  isDuplicate?: boolean;
}

export interface Arrived {
  arrival: Arrival;
  /** Where it is now. */
  at: Place;
  hasReplaced: boolean;
}

export interface Refusal {
  name: string;
  problem: Problem;
}

interface Attempt {
  arrival: Arrival;
  wanted: Place;
  /** From 2 on, the name carries it. */
  number: number;
  /** The file that the user has agreed to replace. */
  replaced?: Entry;
}

/** Sends the changes to the tree of `source`. What the user skips is in neither list. */
export async function deliver(source: Place, arrivals: readonly Arrival[]) {
  const delivery = new Delivery(source);
  let attempts = arrivals.map((arrival): Attempt => ({
    arrival,
    wanted: arrival.to,
    number: arrival.isDuplicate ? 2 : 1,
  }));
  while (attempts.length > 0) attempts = await delivery.attempt(attempts);
  return { arrived: delivery.arrived, refused: delivery.refused };
}

class Delivery {
  readonly arrived: Arrived[] = [];
  readonly refused: Refusal[] = [];

  readonly #source: Place;
  #answerForAll: NameAnswer | undefined;

  constructor(source: Place) {
    this.#source = source;
  }

  /** Returns the attempts that are to follow. */
  async attempt(attempts: readonly Attempt[]): Promise<Attempt[]> {
    const problems = await problemsOf(this.#source, attempts.map(changeOf));
    const next: Attempt[] = [];
    const taken: [Attempt, Problem][] = [];
    for (const [index, attempt] of attempts.entries()) {
      const problem = problems[index];
      const isTaken = problem?.code === 'exists';
      if (problem === undefined) await this.#finish(attempt);
      else if (isTaken && attempt.number === 1 && !attempt.replaced) taken.push([attempt, problem]);
      else if (isTaken && attempt.number > 1 && attempt.number < COPIES_MAX)
        next.push({ ...attempt, number: attempt.number + 1 });
      else this.#refuse(attempt, problem);
    }
    for (const [index, [attempt, problem]] of taken.entries()) {
      try {
        next.push(...(await this.#settle(attempt, taken.length - index - 1)));
      } catch (error) {
        // Without an entry of that name, something else was in the way.
        this.#refuse(attempt, toProblem(error).code === 'not_found' ? problem : toProblem(error));
      }
    }
    return this.#confirmReplacing(next, new Set(taken.map(([{ arrival }]) => arrival)));
  }

  async #settle(attempt: Attempt, others: number): Promise<Attempt[]> {
    const { arrival, wanted } = attempt;
    let answer = this.#answerForAll;
    let existing: Entry | undefined;
    if (answer === undefined || answer.choice === 'replace') {
      existing = await fetchEntry(wanted);
      // One folder can have two addresses.
      if (existing.id === arrival.entry.id) return [{ ...attempt, number: 2 }];
      // Replacing a folder would delete files that nobody was asked about.
      const canReplace = existing.kind === 'file' && arrival.entry.kind === 'file';
      if (answer === undefined || !canReplace) {
        answer = await askAboutName({ place: wanted, kind: arrival.entry.kind, canReplace, others });
        if (answer.isForAll) this.#answerForAll = answer;
      }
    }
    switch (answer.choice) {
      case 'skip':
        return [];
      case 'keep-both':
        return [{ ...attempt, number: 2 }];
      case 'rename': {
        const folder = parentOf(wanted);
        return [{ ...attempt, wanted: childOf(folder, await new Spellings(folder).ofName(answer.name)) }];
      }
      case 'replace':
        // Only a move can replace. Anything else arrives beside the file first, so that a failure loses nothing.
        return [{ ...attempt, replaced: existing, number: changeOf(attempt).op === 'move' ? 1 : 2 }];
    }
  }

  /** A replaced file goes to the trash with its links, as a deleted one does. */
  async #confirmReplacing(attempts: Attempt[], asked: Set<Arrival>): Promise<Attempt[]> {
    const replacing = attempts.filter(({ arrival, replaced }) => replaced && asked.has(arrival));
    const exposed: string[] = [];
    try {
      for (const [path, group] of Map.groupBy(replacing, ({ wanted }) => parentOf(wanted).path)) {
        const files = group.flatMap(({ replaced }) => replaced ?? []);
        exposed.push(...(await findExposed({ ...group[0]?.wanted, path }, files)));
      }
      if (exposed.length === 0 || (await confirmLoss(exposed))) return attempts;
    } catch (error) {
      for (const attempt of replacing) this.#refuse(attempt, toProblem(error));
    }
    return attempts.filter((attempt) => !replacing.includes(attempt));
  }

  async #finish(attempt: Attempt) {
    const { arrival, wanted, number, replaced } = attempt;
    const at = placeOf(attempt);
    if (replaced === undefined || number === 1) {
      this.arrived.push({ arrival, at, hasReplaced: replaced !== undefined });
      return;
    }
    const [problem] = await problemsOf(at, [{ op: 'move', path: at.path, to: wanted.path, replace: true }]);
    this.arrived.push({ arrival, at: problem ? at : wanted, hasReplaced: !problem });
    if (problem === undefined) return;
    const names = { name: quoted(nameOf(wanted)), copy: quoted(nameOf(at)) };
    const text = t('{name} was not replaced, and {copy} is beside it.', names);
    this.#refuse(attempt, toProblem(`${text} ${problem.message}`));
  }

  #refuse({ arrival }: Attempt, problem: Problem) {
    this.refused.push({ name: arrival.entry.name, problem });
  }
}

function placeOf({ arrival, wanted, number }: Attempt): Place {
  if (number === 1) return wanted;
  const name = nameOf(wanted);
  // A dot in a folder's name begins no extension.
  return childOf(
    parentOf(wanted),
    arrival.entry.kind === 'dir' ? `${name} (${number})` : copyName(name, number),
  );
}

function changeOf(attempt: Attempt): Change {
  const change = attempt.arrival.change(placeOf(attempt).path);
  return change.op === 'move' && attempt.replaced ? { ...change, replace: true } : change;
}

/** Each change's problem, if it has one. */
async function problemsOf(tree: Place, changes: readonly Change[]): Promise<(Problem | undefined)[]> {
  return (await tryChanges(tree, changes)).map((result) => (result instanceof Problem ? result : undefined));
}

function confirmLoss(names: readonly string[]): Promise<boolean> {
  const what = names.length === 1 ? quoted(names[0] ?? '') : counted(names.length, 'item');
  return confirm({
    title: t('Replace {what}?', { what }),
    text: t(
      'Everyone else will lose access to {what}, and links will stop working. Restoring from the trash brings both back.',
      { what },
    ),
    submit: t('Replace'),
  });
}
