import { useInfiniteQuery } from '@tanstack/react-query';
import { Activity as ActivityIcon } from 'lucide-react';
import { useMemo } from 'react';
import { fetchActivity } from '../../api/history';
import { withPath, nameOf, namesOf, type Place } from '../../places/place';
import { keys } from '../../state/keys';
import { findTree } from '../../state/tree';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { groupByDay } from './activity';
import { ActivityLine } from './ActivityLine';
import { formatDay } from './moment';
import './activity.css';

/** The activity log of a folder or file. */
export function ActivityDialog({ place, onClose }: { place: Place; onClose: () => void }) {
  const activity = useInfiniteQuery({
    queryKey: keys.activity(place),
    queryFn: async ({ pageParam, signal }) => {
      const [tree, page] = await Promise.all([findTree(place), fetchActivity(place, pageParam, signal)]);
      return { ...page, tree };
    },
    initialPageParam: undefined as number | undefined,
    getNextPageParam: ({ next }) => next ?? undefined,
    staleTime: 0,
  });
  const { pages } = activity.data ?? {};
  const all = useMemo(() => pages?.flatMap((page) => page.activities) ?? [], [pages]);
  const days = useMemo(() => groupByDay(all), [all]);
  const tree = pages?.[0]?.tree ?? place;
  const name = nameOf(place);
  return (
    <Dialog
      title={name === '' ? t('Activity') : t('Activity in {name}', { name: quoted(name) })}
      onClose={onClose}
      isWide
    >
      {activity.isPending && <Loading />}
      {activity.error && !pages && <Failed error={activity.error} onRetry={activity.refetch} />}
      {pages && all.length === 0 && <Empty icon={<ActivityIcon />} title={t('No activity yet')} />}
      {days.map(({ time, items }) => (
        <section key={time} className="activity-day">
          <h3>{formatDay(time)}</h3>
          <ul>
            {items.map((item) => (
              <ActivityLine
                key={item.activities[0]?.seq}
                item={item}
                all={all}
                placeOf={(path) => placeOf(place, tree, path)}
                onLeave={onClose}
              />
            ))}
          </ul>
        </section>
      ))}
      {activity.hasNextPage && (
        <Button disabled={activity.isFetchingNextPage} onClick={() => void activity.fetchNextPage()}>
          {t('Show earlier')}
        </Button>
      )}
    </Dialog>
  );
}

/** Translates a path in the underlying namespace to the path by which the current view reaches it. */
function placeOf(place: Place, tree: Place, path: string): Place {
  const names = namesOf(place);
  const prefix = names.slice(0, names.length - namesOf(tree).length);
  return withPath(place, [...prefix, ...namesOf({ path })]);
}
