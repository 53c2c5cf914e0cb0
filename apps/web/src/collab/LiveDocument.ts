import { checkDocument, mergeText, socketAddress } from '../api/collab';
import { toProblem, type Problem } from '../api/problem';
import { notify } from '../state/notices';
import { quoted } from '../text/text';
import { t } from '../words/words';
import { backoff, needsCheck, verdictOn, type Ending, type Verdict } from './closing';
import { Connection } from './Connection';
import { Generation } from './Generation';
import type { ServerMessage, Status } from './messages';
import { addStranded, type Stranded } from './stranded';
import { Keeper, running, type LiveFile } from './unsent';

/** The server repeats its status every 5 s. */
const SILENCE_MAX = 12_000;
/** The user is told of edits that have waited this long for their acknowledgement. */
const LATE_DELAY = 5000;
/** Most edits are acknowledged sooner, and never need to be written to the browser's storage. */
const KEEP_DELAY = 300;

export interface LiveState {
  /** The text to show, once there is one. */
  shown?: Generation | undefined;
  canEdit: boolean;
  /** The text on show is about to be replaced, and takes no more edits. */
  isLocked: boolean;
  isConnected: boolean;
  saving: 'untouched' | 'waiting' | 'late' | 'saved';
  /** Whether the browser's storage has every unacknowledged edit. */
  keeping: 'behind' | 'kept' | 'failed';
  problem: Status['problem'];
  /** Why the last connection failed, if that is known. */
  error?: Problem | undefined;
  ending?: Ending | undefined;
}

const INITIAL: LiveState = {
  canEdit: false,
  isLocked: false,
  isConnected: false,
  saving: 'untouched',
  keeping: 'kept',
  problem: null,
};

/** Keeps a file's document connected for as long as an editor shows it or an edit is unacknowledged. */
export class LiveDocument {
  readonly #listeners = new Set<() => void>();
  readonly #timers = new Map<'retry' | 'late' | 'keep', ReturnType<typeof setTimeout>>();
  #state = INITIAL;
  /** What exists between `start` and `close`. Work that finds another run after waiting is obsolete. */
  #run: { generation: Generation; keeper: Keeper; closed: AbortController } | undefined;
  #connection: Connection | undefined;
  #isEntered = false;
  #isStarting = false;
  #isResting = false;
  #wasHeard = false;
  /** The edits that await their acknowledgement have lost a conflict. */
  #hasLost = false;
  #reachedCount = 0;
  #failureCount = 0;
  #silenceCount = 0;

  constructor(readonly file: LiveFile) {}

  /** The document that is still sending this file's edits, or a new one. */
  static of(file: LiveFile): LiveDocument {
    const all = [...running].filter((each) => each instanceof LiveDocument);
    const isSame = (other: LiveFile) => other.owner === file.owner && other.id === file.id;
    return all.find((each) => isSame(each.file) && !each.#isEntered) ?? new LiveDocument(file);
  }

  readonly subscribe = (listener: () => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  readonly state = () => this.#state;

  /** An editor shows the document. */
  enter() {
    this.#isEntered = true;
    void this.start();
  }

  leave() {
    this.#isEntered = false;
    void this.keep();
    this.#closeIfDone();
  }

  /** Connects, with the edits that closed tabs have left. */
  async start() {
    if (this.#run) return;
    this.#set({ ...INITIAL, shown: undefined, error: undefined, ending: undefined });
    const run = this.#begin();
    this.#isStarting = true;
    const records = await run.keeper.claim(this.file).catch(() => []);
    this.#isStarting = false;
    if (run.closed.signal.aborted) return;
    for (const record of records) run.generation.replica.restore(record);
    if (records.length > 0) {
      run.generation.id = records[0]?.generation;
      this.#set({ shown: run.generation, canEdit: true, saving: 'late' });
    }
    this.#closeIfDone();
    this.#connect();
  }

  /** Writes the unacknowledged edits to the browser's storage. */
  async keep(): Promise<void> {
    this.#cancel('keep');
    const run = this.#run;
    if (!run?.generation.replica.hasUnsent || this.#state.keeping === 'kept') return;
    const { replica, id } = run.generation;
    const { editCount } = replica;
    const isKept = await run.keeper.replace({ ...replica.snapshot(), file: this.file, generation: id });
    if (run === this.#run && replica.hasUnsent && editCount === replica.editCount)
      this.#set({ keeping: isKept ? 'kept' : 'failed' });
  }

  close() {
    this.#isResting = false;
    this.#disconnect();
    for (const name of this.#timers.keys()) this.#cancel(name);
    this.#run?.closed.abort();
    this.#run?.generation.awareness.destroy();
    this.#run = undefined;
    running.delete(this);
  }

  #begin() {
    const closed = new AbortController();
    const on = (name: string, listener: (event: Event) => void) =>
      window.addEventListener(name, listener, { signal: closed.signal });
    on('visibilitychange', () => {
      void this.keep();
      if (this.#isResting) this.#connect();
      else if (this.#connection) this.#restIfHidden();
    });
    on('pagehide', () => void this.keep());
    on('beforeunload', (event) => {
      if (this.#state.keeping !== 'kept') event.preventDefault();
      void this.keep();
    });
    on('online', () => {
      if (this.#timers.has('retry')) this.#connect();
    });
    running.add(this);
    this.#run = { generation: new Generation(() => this.#onEdit()), keeper: new Keeper(), closed };
    return this.#run;
  }

  #closeIfDone() {
    if (!this.#isEntered && !this.#isStarting && !this.#run?.generation.replica.hasUnsent) this.close();
  }

  /** A hidden page holds no connection once its edits are saved. Returns whether it rests. */
  #restIfHidden(): boolean {
    this.#isResting = document.hidden && this.#run?.generation.replica.hasUnsent === false;
    if (this.#isResting) this.#disconnect();
    return this.#isResting;
  }

  #connect() {
    this.#cancel('retry');
    const generation = this.#run?.generation;
    if (generation === undefined || this.#restIfHidden()) return;
    // On a slow line, a large document is one long silence.
    const silenceMax = SILENCE_MAX * 2 ** Math.min(this.#silenceCount, 4);
    const connection = new Connection(socketAddress(this.file, generation.id), silenceMax, {
      onOpen: () => generation.connect((message) => connection.send(message)),
      onMessage: (message) => this.#onMessage(generation, message),
      onClose: (code, wasSilent) => {
        if (wasSilent && this.#wasHeard) this.#silenceCount += 1;
        void this.#onClose(code);
      },
    });
    this.#connection = connection;
  }

  #disconnect() {
    this.#connection?.close();
    this.#connection = undefined;
    this.#run?.generation.disconnect();
    this.#set({ isConnected: false });
  }

  #onEdit() {
    this.#after('keep', KEEP_DELAY, () => void this.keep());
    this.#awaitAcknowledgement();
    const { saving, keeping } = this.#state;
    this.#set({
      saving: saving === 'late' ? saving : 'waiting',
      keeping: keeping === 'failed' ? keeping : 'behind',
    });
  }

  #awaitAcknowledgement() {
    this.#after('late', LATE_DELAY, () => this.#set({ saving: 'late' }));
  }

  #onMessage(generation: Generation, message: ServerMessage) {
    this.#wasHeard = true;
    if (message.type === 'status') {
      const { generation: id, can_edit: canEdit, problem } = message.status;
      generation.id = id;
      this.#set({ canEdit, problem });
    } else if (message.type === 'conflict') {
      this.#hasLost = true;
      this.#onConflict(message.text);
    } else if (message.type !== 'denied') generation.receive(message);
    const isDenied = message.type === 'denied' || !this.#state.canEdit;
    if (isDenied && generation.replica.hasUnsent) {
      this.#disconnect();
      void this.#obey({ edits: 'denied', next: 'restart' });
    } else if (message.type === 'step2') {
      [this.#failureCount, this.#silenceCount] = [0, 0];
      this.#set({ shown: generation, isConnected: true, isLocked: false, error: undefined });
    } else if (message.type === 'acknowledgement') {
      this.#cancel('late');
      if (!generation.replica.hasUnsent) {
        this.#onSaved();
        return;
      }
      this.#awaitAcknowledgement();
      this.#set({ saving: 'waiting' });
    }
  }

  #onSaved() {
    const saving = this.#hasLost ? 'untouched' : 'saved';
    this.#hasLost = false;
    if (!this.#isEntered && this.#state.saving === 'late' && saving === 'saved')
      notify(t('Your offline changes to {name} were saved.', { name: quoted(this.file.name) }));
    this.#cancel('keep');
    void this.#run?.keeper.replace();
    this.#set({ saving, keeping: 'kept' });
    this.#restIfHidden();
    this.#closeIfDone();
  }

  async #onClose(code: number) {
    const run = this.#run;
    if (run === undefined) return;
    this.#disconnect();
    let problem: Problem | undefined;
    if (needsCheck(code)) {
      problem = await checkDocument(this.file, AbortSignal.timeout(SILENCE_MAX)).then(
        () => undefined,
        toProblem,
      );
      if (run !== this.#run) return;
      this.#reachedCount = problem ? 0 : this.#reachedCount + 1;
      this.#set({ error: problem });
    }
    const { hasUnsent } = run.generation.replica;
    const [wasHeard, reachedCount] = [this.#wasHeard, this.#reachedCount];
    await this.#obey(verdictOn({ code, problem, wasHeard, reachedCount, hasUnsent }));
  }

  async #obey({ edits, next }: Verdict) {
    const run = this.#run;
    if (next === 'reconnect') {
      this.#retry();
      return;
    }
    this.#set({ isLocked: true });
    let saving = this.#state.saving;
    if (edits && run?.generation.replica.hasUnsent) {
      await this.keep();
      const outcome = edits === 'merge' ? await this.#merge(run.generation) : edits;
      if (run !== this.#run) return;
      if (outcome === 'later') {
        this.#set({ isLocked: false });
        this.#retry();
        return;
      }
      const [text, discard] = [run.generation.replica.text.toJSON(), () => run.keeper.replace()];
      if (outcome === 'merged') this.#onSaved();
      else if (outcome === 'conflict') await discard();
      else addStranded({ file: this.file, text, reason: outcome, discard });
      saving = outcome === 'merged' ? 'saved' : 'untouched';
    }
    this.close();
    this.#set({ saving, keeping: 'kept', ending: next === 'restart' ? undefined : next });
    if (next !== 'restart' || !this.#isEntered) return;
    this.#begin();
    this.#retry();
  }

  async #merge({ replica }: Generation): Promise<'merged' | 'conflict' | 'later' | Stranded['reason']> {
    try {
      const text = replica.unmixed().getText('content').toJSON();
      if (!(await mergeText(this.file, replica.base, text)).isConflict) return 'merged';
      this.#onConflict(text);
      return 'conflict';
    } catch (error) {
      const problem = toProblem(error);
      return problem.isTransient || problem.code === 'sign_in_needed' ? 'later' : problem;
    }
  }

  /** Whoever has come by a link or a file's share has no page of conflicts, and gets the text itself. */
  #onConflict(text: string) {
    const { file } = this;
    if (file.link === undefined) {
      const name = quoted(file.name);
      notify(t('{name} was changed in the meantime. Your version is kept under “Conflicts”.', { name }));
      return;
    }
    const keeper = new Keeper();
    void keeper.replace({ file, text });
    addStranded({ file, text, reason: 'conflict', discard: () => keeper.replace() });
  }

  #retry() {
    this.#after('retry', backoff(this.#failureCount++, Math.random()), () => this.#connect());
  }

  /** Starts a timer, unless it is running. */
  #after(name: 'retry' | 'late' | 'keep', delay: number, run: () => void) {
    if (this.#timers.has(name)) return;
    const fire = () => {
      this.#timers.delete(name);
      run();
    };
    this.#timers.set(name, setTimeout(fire, delay));
  }

  #cancel(name: 'retry' | 'late' | 'keep') {
    clearTimeout(this.#timers.get(name));
    this.#timers.delete(name);
  }

  #set(changes: Partial<LiveState>) {
    if (Object.entries(changes).every(([key, value]) => this.#state[key as keyof LiveState] === value))
      return;
    this.#state = { ...this.#state, ...changes };
    for (const listener of this.#listeners) listener();
  }
}
