/** Adds images to a Markdown text. One that does not fit into it is stored beside the file. */
import type { Extension } from '@codemirror/state';
import { EditorView } from '@codemirror/view';
import * as Y from 'yjs';
import { TEXT_LENGTH_MAX } from '../../../collab/limits';
import { childOf, nameOf, parentOf, type Place } from '../../../places/place';
import { notify, notifyProblem } from '../../../state/notices';
import { quoted } from '../../../text/text';
import { copyName } from '../../../upload/names';
import { t } from '../../../words/words';
import { storeNew } from '../text/copy';
import { embeddedAddressOf } from '../text/pictures';

/** Pictures leave room for writing. Even at this length, one edit can hold them all. */
const LENGTH_WITH_PICTURES_MAX = TEXT_LENGTH_MAX * 0.7;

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
  const insert = (name: string, address: string) => {
    const from = text.doc && Y.createAbsolutePositionFromRelativePosition(position, text.doc)?.index;
    if (typeof from !== 'number' || !view.dom.isConnected || view.state.readOnly) return false;
    const description = stemOf(name).replace(/[[\]\\\n]/g, ' ');
    const changes = view.state.changes({ from, insert: `![${description}](${address})` });
    view.dispatch({ changes, selection: view.state.selection.map(changes, 1), userEvent: 'input.paste' });
    return true;
  };
  try {
    for (const image of images) {
      const embedded = await embeddedAddressOf(image);
      const fits = embedded !== undefined && text.length + embedded.length <= LENGTH_WITH_PICTURES_MAX;
      if (fits && insert(image.name, embedded)) continue;
      // A file that is shared by itself has no folder.
      if (file.path === '/')
        throw new Error(t('This picture does not fit into the text. Choose a smaller one.'));
      const name = await storeBeside(file, image);
      const address = encodeURIComponent(name).replaceAll('(', '%28').replaceAll(')', '%29');
      const values = { name: quoted(name) };
      notify(
        insert(name, address)
          ? t(
              '{name} does not fit into the text, and was stored beside it. Move or share the two together.',
              values,
            )
          : t('{name} was stored beside the file, but not added to the text.', values),
      );
    }
  } catch (error) {
    notifyProblem(error);
  }
}

/** Returns the name that it got. */
async function storeBeside(file: Place, image: File): Promise<string> {
  // Browsers call every pasted image "image".
  const time = new Date().toLocaleString('sv').replaceAll(':', '.');
  const wanted = image.name.replace(/^image(?=\.\w+$)/, () => `${stemOf(nameOf(file))} ${time}`);
  const placeFor = (number: number) =>
    childOf(parentOf(file), number > 1 ? copyName(wanted, number) : wanted);
  return nameOf(await storeNew(placeFor, new Uint8Array(await image.arrayBuffer()), image.type));
}

function stemOf(name: string): string {
  return name.replace(/\.[^.]*$/, '');
}
