import { unifiedMergeView } from '@codemirror/merge';
import { Compartment, type Text } from '@codemirror/state';
import { EditorView } from '@codemirror/view';
import { holders, type Holder } from '../../../state/leftovers';
import { t } from '../../../words/words';
import { dropDraft, storeDraft, type Draft } from './drafts';
import { openEditor } from './editor';
import { encode, type Decoded } from './encoding';
import { joinLike, linesOf } from './lines';

/** Idle time before the draft is stored. */
const DRAFT_DELAY = 300;

export interface EditSessionInit {
  name: string;
  /** The draft's key in browser storage. */
  key: string;
  /** The file's stored text and its version. */
  original: Decoded;
  etag: string;
  draft: Draft | undefined;
}

/** An editing session. Keeps a draft in the browser until the text is saved to the server. */
export class EditSession {
  readonly #view: EditorView;
  readonly #key: string;
  readonly #holder: Holder;
  readonly #difference = new Compartment();
  readonly #onChange: (isChanged: boolean) => void;
  /** The last known content on the server. */
  #original: Decoded;
  #originalEtag: string;
  /** The ETag of the version that a save replaces. */
  #etag: string;
  #saved: Text;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(host: HTMLElement, init: EditSessionInit, onChange: (isChanged: boolean) => void) {
    const { name, key, original, draft } = init;
    const listener = EditorView.updateListener.of((update) => {
      if (!update.docChanged) return;
      this.#onChange(this.isChanged);
      this.#timer ??= setTimeout(() => this.saveDraft(), DRAFT_DELAY);
    });
    const extensions = [listener, this.#difference.of([])];
    this.#view = openEditor(host, { name, text: original.text, isReadOnly: false, extensions });
    this.#key = key;
    this.#onChange = onChange;
    this.#original = original;
    this.#originalEtag = init.etag;
    this.#etag = draft?.etag ?? init.etag;
    this.#saved = this.#view.state.doc;
    if (draft !== undefined) this.#write(draft.text);
    this.#view.focus();
    // Closing would store the draft again after signing out has removed it.
    this.#holder = { keep: () => this.isChanged && this.saveDraft(), forget: () => this.discard() };
    holders.add(this.#holder);
  }

  get isChanged(): boolean {
    return !this.#view.state.doc.eq(this.#saved);
  }

  get etag(): string {
    return this.#etag;
  }

  /** Encodes the text in the file's original format, or as UTF-8 if that cannot represent it. */
  read(): { doc: Text; decoded: Decoded; bytes: Uint8Array<ArrayBuffer>; isConverted: boolean } {
    const { doc } = this.#view.state;
    const { text: before, format } = this.#original;
    const text = joinLike(before, linesOf(doc.toString()));
    const bytes = encode(text, format);
    if (bytes !== undefined) return { doc, decoded: { text, format }, bytes, isConverted: false };
    const utf8 = { encoding: 'utf-8', hasBom: false } as const;
    return { doc, decoded: { text, format: utf8 }, bytes: new TextEncoder().encode(text), isConverted: true };
  }

  /** Records a successful save. The user may have typed more since. */
  markSaved(doc: Text, original: Decoded, etag: string) {
    this.#setBase(doc, original, etag);
    this.#view.dispatch({ effects: this.#difference.reconfigure([]) });
  }

  /** Shows a diff against another version, which becomes the base for the next save. */
  compare(other: Decoded, etag: string) {
    const original = this.#view.state.toText(other.text);
    this.#setBase(original, other, etag);
    const mergeControls = (type: 'accept' | 'reject', action: (event: MouseEvent) => void) => {
      const button = document.createElement('button');
      button.className = 'cm-button';
      button.textContent = type === 'accept' ? t('Keep mine') : t('Use theirs');
      button.type = 'button';
      // Also supports the keyboard.
      button.addEventListener('click', action);
      return button;
    };
    const shown = unifiedMergeView({ original, mergeControls, allowInlineDiffs: true });
    this.#view.dispatch({ effects: this.#difference.reconfigure(shown) });
  }

  /** Returns false if the browser is known not to store it. */
  saveDraft(): boolean {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.isChanged) {
      const text = this.#view.state.doc.toString();
      return storeDraft(this.#key, { text, etag: this.#etag, time: Date.now() });
    }
    dropDraft(this.#key);
    return true;
  }

  discard() {
    this.#etag = this.#originalEtag;
    this.#write(this.#saved.toString());
    this.saveDraft();
  }

  close() {
    holders.delete(this.#holder);
    this.saveDraft();
    this.#view.destroy();
  }

  #setBase(saved: Text, original: Decoded, etag: string) {
    [this.#saved, this.#original, this.#originalEtag, this.#etag] = [saved, original, etag, etag];
    this.saveDraft();
    this.#onChange(this.isChanged);
  }

  #write(text: string) {
    this.#view.dispatch({ changes: { from: 0, to: this.#view.state.doc.length, insert: text } });
  }
}
