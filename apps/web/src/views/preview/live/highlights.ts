/** Highlights the passages that have comments. */
import { StateEffect, StateField, type Extension } from '@codemirror/state';
import { Decoration, EditorView, ViewPlugin, type DecorationSet } from '@codemirror/view';
import type * as Y from 'yjs';
import type { CommentPassage } from '../../../api/schema';
import { locate } from './passage';

export interface Highlight {
  /** Absent while the comment is being written. */
  thread?: string;
  passage: CommentPassage;
  isCurrent: boolean;
}

/** Between edits and this delay, the highlights only move along with the text. */
const LOCATE_DELAY = 300;

const setMarks = StateEffect.define<{ all: readonly Highlight[]; marks: DecorationSet }>();

const field = StateField.define<{ all: readonly Highlight[]; marks: DecorationSet }>({
  create: () => ({ all: [], marks: Decoration.none }),
  update: ({ all, marks }, { effects, changes }) =>
    effects.find((effect) => effect.is(setMarks))?.value ?? { all, marks: marks.map(changes) },
  provide: (self) => EditorView.decorations.from(self, ({ marks }) => marks),
});

export function highlights(doc: Y.Doc, onChoose: (thread: string) => void): Extension {
  const follow = ViewPlugin.define((view) => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const refresh = () => {
      timer = undefined;
      showHighlights(view, doc, view.state.field(field).all);
    };
    return {
      update({ docChanged, state }) {
        if (docChanged && state.field(field).all.length > 0) timer ??= setTimeout(refresh, LOCATE_DELAY);
      },
      destroy: () => clearTimeout(timer),
    };
  });
  const click = EditorView.domEventHandlers({
    click({ target }, view) {
      const thread = (target as Element).closest<HTMLElement>('[data-thread]')?.dataset['thread'];
      if (thread !== undefined && view.state.selection.main.empty) onChoose(thread);
    },
  });
  return [field, follow, click, theme];
}

export function showHighlights(view: EditorView, doc: Y.Doc, all: readonly Highlight[]) {
  let plain: string | undefined;
  const ranges = all.flatMap(({ thread, passage, isCurrent }) => {
    const range = locate(doc, passage, () => (plain ??= view.state.doc.toString()));
    const mark = Decoration.mark({
      tagName: 'mark',
      class: isCurrent ? 'commented current' : 'commented',
      attributes: thread === undefined ? {} : { 'data-thread': thread },
    });
    return range ? mark.range(range.from, range.to) : [];
  });
  view.dispatch({ effects: setMarks.of({ all, marks: Decoration.set(ranges, true) }) });
}

export function scrollToPassage(view: EditorView, doc: Y.Doc, passage: CommentPassage) {
  const range = locate(doc, passage, () => view.state.doc.toString());
  if (range) view.dispatch({ effects: EditorView.scrollIntoView(range.from, { y: 'nearest', yMargin: 80 }) });
}

const theme = EditorView.theme({
  '.commented': {
    backgroundColor: 'light-dark(#fff3c9, #3a3213)',
    boxShadow: '0 2px 0 light-dark(#e9c34a, #8d7420)',
    color: 'inherit',
  },
  '.commented.current': { backgroundColor: 'light-dark(#ffe591, #4d400f)' },
});
