/** Stores images beside a Markdown file, and refers to them in its text. */
import type { Extension } from '@codemirror/state';
import { EditorView } from '@codemirror/view';
import * as Y from 'yjs';
import { childOf, nameOf, parentOf, type Place } from '../../../places/place';
import { notify, notifyProblem } from '../../../state/notices';
import { quoted } from '../../../text/text';
import { copyName } from '../../../upload/names';
import { t } from '../../../words/words';
import { storeNew } from '../text/copy';

/** Hands pasted and dropped images to `add`. */
export function acceptImages(add: (images: File[], at: number) => void): Extension {
  const take = (view: EditorView, data: DataTransfer | null, at: number | null) => {
    const images = [...(data?.files ?? [])].filter(({ type }) => type.startsWith('image/'));
    if (images.length === 0 || view.state.readOnly) return false;
    add(images, at ?? view.state.selection.main.to);
    return true;
  };
  return EditorView.domEventHandlers({
    // Office programs add a picture of the text that they copy.
    paste: ({ clipboardData }, view) =>
      !clipboardData?.getData('text/plain') && take(view, clipboardData, null),
    drop: (event, view) => take(view, event.dataTransfer, view.posAtCoords(event)),
  });
}

export async function addImages(view: EditorView, text: Y.Text, file: Place, images: File[], at: number) {
  // The text may change during the upload.
  const position = Y.createRelativePositionFromTypeIndex(text, at);
  const stem = nameOf(file).replace(/\.[^.]*$/, '');
  try {
    for (const image of images) {
      // Browsers call every pasted image "image".
      const time = new Date().toLocaleString('sv').replaceAll(':', '.');
      const wanted = image.name.replace(/^image(?=\.\w+$)/, () => `${stem} ${time}`);
      const placeFor = (number: number) =>
        childOf(parentOf(file), number > 1 ? copyName(wanted, number) : wanted);
      const name = nameOf(await storeNew(placeFor, new Uint8Array(await image.arrayBuffer()), image.type));
      const from = text.doc && Y.createAbsolutePositionFromRelativePosition(position, text.doc)?.index;
      if (typeof from !== 'number' || !view.dom.isConnected || view.state.readOnly) {
        notify(t('{name} was stored beside the file, but not added to the text.', { name: quoted(name) }));
        continue;
      }
      const changes = view.state.changes({ from, insert: referenceTo(name) });
      view.dispatch({ changes, selection: view.state.selection.map(changes, 1), userEvent: 'input.paste' });
    }
  } catch (error) {
    notifyProblem(error);
  }
}

function referenceTo(name: string): string {
  const address = encodeURIComponent(name).replaceAll('(', '%28').replaceAll(')', '%29');
  return `![${name.replace(/\.[^.]*$/, '').replace(/[[\]\\\n]/g, ' ')}](${address})`;
}
