import { useQueryClient } from '@tanstack/react-query';
import { Clock, Star, X } from 'lucide-react';
import { placeOf } from '../../api/items';
import type { Item } from '../../api/schema';
import { viewOfItem } from '../../places/address';
import { ViewLink } from '../../places/router';
import { useListedFiles } from '../../state/listed';
import { removeMark, useMarks, type MarkKind } from '../../state/marks';
import { useTitle } from '../../state/site';
import { formatFullTime, formatTime } from '../../text/text';
import { IconButton } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { Whereabouts } from './Whereabouts';
import './marks.css';

const TEXTS = {
  favourites: {
    title: t('Favourites'),
    icon: <Star />,
    nothing: t('No favourites yet'),
    advice: t('Star a file or folder from its menu to keep it one click away.'),
  },
  recent: {
    title: t('Recent'),
    icon: <Clock />,
    nothing: t('Nothing yet'),
    advice: t('Files and folders that you open appear here.'),
  },
};

/** The user's starred or recently opened items. */
export function MarksView({ kind }: { kind: MarkKind }) {
  const { data, error, refetch } = useMarks();
  const client = useQueryClient();
  const { title, icon, nothing, advice } = TEXTS[kind];
  useTitle(title);
  useListedFiles(data?.[kind].filter((item) => item.kind === 'file').map(placeOf) ?? []);
  return (
    <div className="page">
      <h1>{title}</h1>
      {data === undefined && (error ? <Failed error={error} onRetry={refetch} /> : <Loading />)}
      {data?.[kind].length === 0 && (
        <Empty icon={icon} title={nothing}>
          {advice}
        </Empty>
      )}
      <ul className="marks" aria-label={title}>
        {data?.[kind].map((item) => (
          <li key={item.id}>
            <Line item={item} />
            <IconButton
              label={t('Remove from this list')}
              onClick={() => removeMark(client, kind, placeOf(item))}
            >
              <X />
            </IconButton>
          </li>
        ))}
      </ul>
    </div>
  );
}

function Line({ item }: { item: Item & { opened?: number } }) {
  const { name, kind, opened } = item;
  return (
    <ViewLink to={viewOfItem(placeOf(item), kind)}>
      <EntryIcon kind={kind} name={name} />
      <span className="rows-text">
        <Name>{name}</Name>
        <Whereabouts place={placeOf(item)} />
      </span>
      {opened !== undefined && <time title={formatFullTime(opened)}>{formatTime(opened)}</time>}
    </ViewLink>
  );
}
