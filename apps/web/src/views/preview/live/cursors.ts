/**
 * Shows the cursors and selections of others, and tells them the user's. The cursors lie in a layer above the
 * text, where they disturb neither input methods nor screen readers.
 */
import { EditorSelection, StateEffect, StateField, type Extension } from '@codemirror/state';
import {
  Decoration,
  EditorView,
  layer,
  RectangleMarker,
  ViewPlugin,
  type LayerMarker,
} from '@codemirror/view';
import type { Awareness } from 'y-protocols/awareness';
import * as Y from 'yjs';
import { peersIn } from './people';

interface Cursor {
  name: string;
  color: string;
  anchor: number;
  head: number;
}

const setCursors = StateEffect.define<Cursor[]>();

const cursors = StateField.define<Cursor[]>({
  create: () => [],
  update(all, { effects, changes, docChanged }) {
    const given = effects.find((effect) => effect.is(setCursors));
    if (given) return given.value;
    const move = (at: number) => changes.mapPos(at, 1);
    return docChanged
      ? all.map((each) => ({ ...each, anchor: move(each.anchor), head: move(each.head) }))
      : all;
  },
  provide: (field) => EditorView.decorations.from(field, selectionsOf),
});

export function sharedCursors(text: Y.Text, awareness: Awareness): Extension {
  const plugin = ViewPlugin.define((view) => {
    let frame = 0;
    const refresh = () => {
      frame ||= requestAnimationFrame(() => {
        frame = 0;
        view.dispatch({ effects: setCursors.of(cursorsIn(awareness)) });
      });
    };
    awareness.on('change', refresh);
    refresh();
    return {
      // A cursor may have arrived before the text that it points into.
      update: ({ docChanged }) => docChanged && awareness.getStates().size > 1 && refresh(),
      destroy() {
        cancelAnimationFrame(frame);
        awareness.off('change', refresh);
      },
    };
  });
  const tell = EditorView.updateListener.of(({ view, state, selectionSet, docChanged, focusChanged }) => {
    if (!view.hasFocus || !(selectionSet || docChanged || focusChanged)) return;
    const at = (index: number) => Y.createRelativePositionFromTypeIndex(text, index);
    const cursor = { anchor: at(state.selection.main.anchor), head: at(state.selection.main.head) };
    if (JSON.stringify(cursor) !== JSON.stringify(awareness.getLocalState()?.['cursor']))
      awareness.setLocalStateField('cursor', cursor);
  });
  return [cursors, plugin, tell, carets, theme];
}

function cursorsIn(awareness: Awareness): Cursor[] {
  const indexOf = (json: unknown) =>
    Y.createAbsolutePositionFromRelativePosition(Y.createRelativePositionFromJSON(json), awareness.doc)
      ?.index;
  return peersIn(awareness).flatMap(({ name, color, cursor }) => {
    try {
      const ends = cursor as { anchor: unknown; head: unknown };
      const [anchor, head] = [indexOf(ends.anchor), indexOf(ends.head)];
      const isValid = (at: number | undefined): at is number => Number.isInteger(at);
      return isValid(anchor) && isValid(head) ? { name, color, anchor, head } : [];
    } catch {
      // There is no cursor, or one of another form.
      return [];
    }
  });
}

function selectionsOf(all: readonly Cursor[]) {
  const tint = (color: string, share: number) => `color-mix(in srgb, ${color} ${share}%, transparent)`;
  const marks = all.flatMap(({ anchor, head, color }) => {
    const attributes = { style: `background-color: light-dark(${tint(color, 22)}, ${tint(color, 55)})` };
    const mark = Decoration.mark({ class: 'peer-selection', attributes });
    return anchor === head ? [] : mark.range(Math.min(anchor, head), Math.max(anchor, head));
  });
  return Decoration.set(marks, true);
}

class Caret implements LayerMarker {
  constructor(
    readonly name: string,
    readonly style: string,
  ) {}

  eq(other: LayerMarker): boolean {
    return other instanceof Caret && other.name === this.name && other.style === this.style;
  }

  draw() {
    const caret = Object.assign(document.createElement('div'), { className: 'peer-caret' });
    caret.style.cssText = this.style;
    caret.appendChild(document.createElement('span')).textContent = this.name;
    return caret;
  }
}

const carets = layer({
  above: true,
  class: 'peer-carets',
  update: (update) =>
    update.startState.field(cursors) !== update.state.field(cursors) || update.viewportChanged,
  markers: (view) =>
    view.state.field(cursors).flatMap(({ name, color, head }) => {
      if (head < view.viewport.from || head > view.viewport.to) return [];
      return RectangleMarker.forRange(view, '', EditorSelection.cursor(head)).map(({ left, top, height }) => {
        // On the right, the name extends to the left, so that it stays on screen.
        const side = left > view.scrollDOM.clientWidth * 0.7 ? 'calc(2px - 100%)' : '0px';
        return new Caret(
          name,
          `left: ${left}px; top: ${top}px; height: ${height}px; --peer: ${color}; --side: ${side}`,
        );
      });
    }),
});

const theme = EditorView.theme({
  '.peer-carets': { pointerEvents: 'none' },
  '.peer-caret': { width: '2px', marginLeft: '-1px', background: 'var(--peer)' },
  '.peer-caret span': {
    position: 'absolute',
    bottom: 'calc(100% - 2px)',
    left: '0',
    maxWidth: '120px',
    padding: '0 5px',
    borderRadius: '4px',
    // The server's colours are dark enough for white letters.
    background: 'var(--peer)',
    color: 'white',
    font: "600 10.5px/13px 'Hanken Grotesk Variable', system-ui, sans-serif",
    overflow: 'hidden',
    textOverflow: 'ellipsis',
    whiteSpace: 'nowrap',
    transform: 'translateX(var(--side))',
  },
});
