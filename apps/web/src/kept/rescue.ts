/** After the server was restored from a backup, a kept copy may be the only one. */
import { prepareFolders } from '../api/files';
import { Problem } from '../api/problem';
import type { Entry } from '../api/schema';
import { childOf, HOME, namesOf, type Place } from '../places/place';
import { notify } from '../state/notices';
import { quoted } from '../text/text';
import { sendFiles } from '../upload/send';
import { counted, t } from '../words/words';
import { contentKey, indexKey, readIndex } from './copy';
import { filesOf } from './download';
import type { KeptItem } from './items';
import { findEntry } from './requests';

/** Uploads the files of a copy that the server has lost, to a folder of their own. Throws unless all are safe. */
export async function rescue(cache: Cache, item: KeptItem, signal: AbortSignal) {
  const index = await readIndex<Entry>(cache, indexKey(item.id));
  if (index === undefined) return;
  const folder = t('Recovered offline files');
  let count = 0;
  for (const [place, entry] of filesOf(index)) {
    const isAt = async (at: Place) => (await findEntry(at, signal))?.etag === entry.etag;
    const names = [folder, item.name, ...namesOf(place).slice(namesOf({ path: index.path }).length)];
    const to = childOf(HOME, ...names);
    const stored = await cache.match(contentKey(entry, 'file'), { ignoreVary: true });
    if (stored === undefined || (await isAt(place)) || (await isAt(to))) continue;
    const file = new File([await stored.blob()], entry.name, {
      type: entry.media_type,
      lastModified: entry.modified,
    });
    const [parent] = await prepareFolders(HOME, [names.slice(0, -1)]);
    if (parent instanceof Problem) throw parent;
    const [problem] = await sendFiles([{ file, to, isNew: false, begun: {} }], () => undefined, signal);
    if (problem) throw problem;
    count += 1;
  }
  if (count > 0)
    notify(
      t('The server was restored from a backup. What it had lost ({files}) is now in {folder}.', {
        files: counted(count, 'file'),
        folder: quoted(folder),
      }),
    );
}
