import { defaultKeymap } from '@codemirror/commands';
import { bracketMatching, indentOnInput } from '@codemirror/language';
import { searchKeymap } from '@codemirror/search';
import { Compartment, EditorState, Prec, type Extension } from '@codemirror/state';
import { EditorView, highlightSpecialChars, keymap, lineNumbers } from '@codemirror/view';
import { yCollab, ySyncAnnotation, yUndoManagerKeymap } from 'y-codemirror.next';
import * as Y from 'yjs';
import type { CommentPassage } from '../../../api/schema';
import type { Generation } from '../../../collab/Generation';
import { UNSENT_SIZE_MAX } from '../../../collab/limits';
import { parentOf, type Place } from '../../../places/place';
import { act } from '../../../state/act';
import { notifyProblem } from '../../../state/notices';
import { formatSize } from '../../../text/text';
import { t } from '../../../words/words';
import { createEditor, languageOf } from '../text/editor';
import { sharedCursors } from './cursors';
import { applyFormat, asDocument } from './document';
import type { Format } from './formatting';
import { goToHeading } from './headings';
import { highlights, scrollToPassage, showHighlights, type Highlight } from './highlights';
import { acceptImages, addImages } from './images';
import { guardInput, type Excess } from './input';
import { passageAt } from './passage';

export interface Settings {
  place: Place;
  name: string;
  isMarkdown: boolean;
  isReadOnly: boolean;
}

export interface Listener {
  onChooseThread: (thread: string) => void;
  onComment: () => void;
  onSelect: (hasSelection: boolean) => void;
}

const EXCESSES: Record<Excess, string> = {
  edit: t('Nothing was added: at most {size} can wait to be saved. Add less at a time.', {
    size: formatSize(UNSENT_SIZE_MAX),
  }),
  document: t('Nothing was added: the text would be too long to edit here. Put it in another file.'),
};

/** The editor of a live document. It outlasts generations, so that the user keeps their place. */
export class LiveEditor {
  readonly #view: EditorView;
  readonly #binding = new Compartment();
  readonly #look = new Compartment();
  readonly #access = new Compartment();
  readonly #listener: Listener;
  #settings: Settings | undefined;
  #bound: { generation: Generation; history: Y.UndoManager } | undefined;

  constructor(host: HTMLElement, listener: Listener) {
    const comment = () => {
      listener.onComment();
      return true;
    };
    this.#listener = listener;
    this.#view = createEditor(host, '', [
      guardInput({
        isRemote: (transaction) => transaction.annotation(ySyncAnnotation) !== undefined,
        unsentSize: () => this.#bound?.generation.replica.unsentSize ?? 0,
        onRefused: (excess) => notifyProblem(EXCESSES[excess]),
      }),
      [this.#binding, this.#look, this.#access].map((part) => part.of([])),
      highlightSpecialChars(),
      EditorView.updateListener.of(({ state }) => listener.onSelect(!state.selection.main.empty)),
      // Tab is not bound, and so leaves the editor.
      keymap.of([{ key: 'Mod-Alt-m', run: comment }, ...searchKeymap, ...defaultKeymap]),
    ]);
  }

  /** Shows a generation's text, and tells the others that the user is here. */
  bind(generation: Generation) {
    const { replica, awareness } = generation;
    const view = this.#view;
    this.#unbind();
    const changes = difference(view.state.doc.toString(), replica.text.toJSON());
    view.dispatch({ changes, filter: false });
    const history = new Y.UndoManager(replica.text);
    this.#bound = { generation, history };
    awareness.setLocalState({});
    const binding = [
      yCollab(replica.text, null, { undoManager: history }),
      undoWholeCompositions(history),
      sharedCursors(replica.text, awareness),
      highlights(replica.doc, this.#listener.onChooseThread),
    ];
    view.dispatch({ effects: this.#binding.reconfigure(binding) });
  }

  configure(settings: Settings) {
    const { place, name, isMarkdown, isReadOnly } = settings;
    const isRenamed = this.#settings === undefined || this.#settings.name !== name;
    this.#settings = settings;
    // Read-only text stays editable to the browser, so that it can be selected with the keyboard.
    const access = [
      EditorState.readOnly.of(isReadOnly),
      EditorView.contentAttributes.of({ 'aria-label': name, inputmode: isReadOnly ? 'none' : 'text' }),
      isReadOnly ? blockUndo : keymap.of(yUndoManagerKeymap),
    ];
    this.#view.dispatch({ effects: this.#access.reconfigure(access) });
    if (!isRenamed) return;
    const look: Extension = isMarkdown
      ? [
          asDocument(() => parentOf(this.#settings?.place ?? place)),
          acceptImages((images, at) => this.addImages(images, at)),
          EditorView.lineWrapping,
        ]
      : [lineNumbers(), bracketMatching(), indentOnInput(), languageOf(name)];
    this.#view.dispatch({ effects: this.#look.reconfigure(look) });
  }

  focus() {
    this.#view.focus();
  }

  format(format: Format) {
    applyFormat(this.#view, format);
    this.focus();
  }

  step(direction: 'undo' | 'redo') {
    if (!this.#view.state.readOnly) this.#bound?.history[direction]();
  }

  addImages(images: File[], at = this.#view.state.selection.main.to) {
    const [text, place] = [this.#bound?.generation.replica.text, this.#settings?.place];
    if (text && place) act(() => addImages(this.#view, text, place, images, at));
  }

  selectedPassage(): CommentPassage | undefined {
    const { from, to, empty } = this.#view.state.selection.main;
    return empty ? undefined : this.#bound && passageAt(this.#bound.generation.replica.text, from, to);
  }

  highlight(all: readonly Highlight[]) {
    if (this.#bound) showHighlights(this.#view, this.#bound.generation.replica.doc, all);
  }

  scrollTo(passage: CommentPassage) {
    if (this.#bound) scrollToPassage(this.#view, this.#bound.generation.replica.doc, passage);
  }

  goToHeading(anchor: string) {
    goToHeading(this.#view, anchor);
  }

  close() {
    this.#unbind();
    this.#view.destroy();
  }

  #unbind() {
    this.#view.dispatch({ effects: this.#binding.reconfigure([]) });
    this.#bound?.history.destroy();
    this.#bound?.generation.awareness.setLocalState(null);
  }
}

/** An input method's word is one step of the history, however long the user ponders over the candidates. */
function undoWholeCompositions(history: Y.UndoManager): Extension {
  const { captureTimeout } = history;
  const compositionstart = () => {
    history.stopCapturing();
    history.captureTimeout = Number.MAX_SAFE_INTEGER;
  };
  return [
    EditorView.domEventObservers({ compositionstart }),
    EditorView.updateListener.of(({ view, docChanged }) => {
      if (docChanged && !view.compositionStarted) history.captureTimeout = captureTimeout;
    }),
  ];
}

/** The browser's own Undo command would reach the document without passing the editor. */
const blockUndo = Prec.high(EditorView.domEventHandlers({ beforeinput: () => true }));

/** One change from a text to another, which leaves their common start and end alone. */
function difference(old: string, wanted: string) {
  const shorter = Math.min(old.length, wanted.length);
  let [from, kept] = [0, 0];
  while (from < shorter && old[from] === wanted[from]) from += 1;
  while (kept < shorter - from && old.at(-1 - kept) === wanted.at(-1 - kept)) kept += 1;
  return { from, to: old.length - kept, insert: wanted.slice(from, wanted.length - kept) };
}
