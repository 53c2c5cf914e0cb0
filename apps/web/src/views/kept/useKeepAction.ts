import { CircleArrowDown, CircleOff } from 'lucide-react';
import { use } from 'react';
import type { Entry } from '../../api/schema';
import { keptItems, type KeptItem } from '../../kept/items';
import { canKeep, keep, stopKeeping } from '../../kept/keeper';
import type { Place } from '../../places/place';
import { goTo } from '../../places/router';
import { notify, notifyProblem } from '../../state/notices';
import { SessionContext } from '../../state/session';
import { useStore } from '../../state/store';
import { formatSize, quoted } from '../../text/text';
import type { Action } from '../../ui/Menu';
import { counted, t } from '../../words/words';

/** Each item is checked with a request of its own. */
const ITEM_COUNT_MAX = 200;

type Chosen = readonly (readonly [Place, Pick<Entry, 'id' | 'name' | 'kind'>])[];

/** The action that keeps entries offline or stops doing so; none for link guests. */
export function useKeepAction(): (chosen: Chosen) => Action[] {
  const owner = use(SessionContext)?.home;
  const kept = new Set(useStore(keptItems).map(({ id }) => id));
  return (chosen) => {
    if (!canKeep || owner === undefined || chosen.some(([{ link }, { kind }]) => link || kind === 'link'))
      return [];
    const added = chosen.filter(([, { id }]) => !kept.has(id));
    if (added.length === 0) {
      const run = () => stopKeeping(chosen.map(([, { id }]) => id)).catch(notifyProblem);
      return [{ label: t('Remove from this device'), icon: CircleOff, run }];
    }
    const run = () =>
      add(added.map(([place, { id, name, kind }]) => ({ id, owner, place, name, kind }))).catch(
        notifyProblem,
      );
    return [{ label: t('Keep offline'), icon: CircleArrowDown, run }];
  };
}

async function add(items: KeptItem[]) {
  if (keptItems.get().length + items.length > ITEM_COUNT_MAX)
    throw new Error(
      t('You can keep {items} offline. Keep their folder instead.', {
        items: counted(ITEM_COUNT_MAX, 'item'),
      }),
    );
  const name = items.length === 1 ? quoted(items[0]?.name ?? '') : counted(items.length, 'item');
  const show = { label: t('Offline files'), run: () => goTo({ view: 'offline' }) };
  notify(t('Downloading {name}…', { name }), show);
  const done = await keep(items);
  const failed = done.find(({ copy }) => copy === undefined);
  if (failed?.problem) throw new Error(failed.problem);
  const size = formatSize(done.reduce((sum, { copy }) => sum + (copy?.size ?? 0), 0));
  if (done.length > 0 && !failed) notify(t('Available offline: {name} ({size})', { name, size }));
}
