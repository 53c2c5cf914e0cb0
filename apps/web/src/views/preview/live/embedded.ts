/**
 * Shows each embedded picture in place of its address, and makes the two one character for the cursor.
 *
 * This is state rather than a view's decoration, since the editor would otherwise leave room for the hidden address.
 */
import { StateField, type Text } from '@codemirror/state';
import { Decoration, EditorView, type DecorationSet } from '@codemirror/view';
import { EMBEDDED_PICTURES } from '../text/pictures';
import { Picture } from './widgets';

export const embeddedPictures = StateField.define<DecorationSet>({
  create: ({ doc }) => Decoration.set(picturesIn(doc, 0, doc.length)),
  update(old, { changes, newDoc }) {
    let pictures = old.map(changes);
    changes.iterChangedRanges((_from, _to, start, end) => {
      const [filterFrom, filterTo] = [newDoc.lineAt(start).from, newDoc.lineAt(end).to];
      const add = picturesIn(newDoc, filterFrom, filterTo);
      pictures = pictures.update({ filterFrom, filterTo, filter: () => false, add });
    });
    return pictures;
  },
  provide: (self) => [
    EditorView.decorations.from(self),
    EditorView.atomicRanges.of(({ state }) => state.field(self)),
  ],
});

function picturesIn(doc: Text, from: number, to: number) {
  return Array.from(doc.sliceString(from, to).matchAll(EMBEDDED_PICTURES), (found) => {
    const [whole, description = '', address = ''] = found;
    const start = from + found.index;
    return Decoration.replace({ widget: new Picture(address, description) }).range(
      start,
      start + whole.length,
    );
  });
}
