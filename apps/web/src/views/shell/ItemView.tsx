import { useQuery } from '@tanstack/react-query';
import { FileQuestion } from 'lucide-react';
import { useEffect } from 'react';
import { fetchEntry } from '../../api/files';
import { fetchItem, placeOf } from '../../api/items';
import { toProblem } from '../../api/problem';
import { viewOfItem, type PlaceView, type View } from '../../places/address';
import { HOME } from '../../places/place';
import { replaceView, ViewLink } from '../../places/router';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { useTitle } from '../../state/site';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { wantThread } from '../comments/discussion';

/** Leads to where an item is for this user. `guess` is where it was for whoever made the address. */
export function ItemView({ id, guess, thread }: Extract<View, { view: 'item' }>) {
  const { data, error, refetch } = useQuery({
    queryKey: keys.item(id, guess?.place),
    queryFn: () => locate(id, guess),
    gcTime: 0,
  });
  useEffect(() => {
    if (!data) return;
    if (data.isNamesake)
      notify(t('The item at this address is not available. This is another of the same name.'));
    if (thread !== undefined) wantThread(id, thread);
    replaceView(data.view);
  }, [data, id, thread]);
  if (error) return <Failed error={error} onRetry={refetch} />;
  return data === null ? <Unavailable /> : <Loading />;
}

function Unavailable() {
  useTitle(t('Not available'));
  return (
    <>
      <h1 className="unseen">{t('Link unavailable')}</h1>
      <Empty icon={<FileQuestion />} title={t('Not available')}>
        <p>{t('This was deleted, or has not been shared with you. Ask the person who sent you the link.')}</p>
        <ViewLink to={{ view: 'folder', place: HOME }}>{t('Go to your files')}</ViewLink>
      </Empty>
    </>
  );
}

async function locate(id: string, guess?: PlaceView): Promise<{ view: View; isNamesake?: boolean } | null> {
  let isNamesake = false;
  let isClosed = false;
  if (guess !== undefined) {
    try {
      if ((await fetchEntry(guess.place)).id === id) return { view: guess };
      isNamesake = true;
    } catch (error) {
      // The folder may still open from the offline cache.
      if (toProblem(error).code === 'offline') return { view: guess };
      isClosed = guess.view === 'folder' && toProblem(error).isAccessEnded;
    }
  }
  const view = await findView(id);
  if (view !== undefined) return { view };
  // The folder's page says why it does not open, and whom to ask.
  if (guess && isClosed) return { view: guess };
  // The preview of a deleted file offers the draft that this browser may hold.
  return guess && (isNamesake || guess.view === 'preview') ? { view: guess, isNamesake } : null;
}

async function findView(id: string): Promise<View | undefined> {
  try {
    const item = await fetchItem(id);
    return viewOfItem(placeOf(item), item.kind);
  } catch (error) {
    const { code, link } = toProblem(error);
    if (!['not_found', 'invalid'].includes(code)) throw error;
    return link === undefined ? undefined : { view: 'folder', place: { link, path: '/' } };
  }
}
