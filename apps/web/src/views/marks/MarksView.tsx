import { Clock, Star, X } from 'lucide-react';
import { useEffect } from 'react';
import { parentOf, namesOf, type Place } from '../../places/place';
import { ViewLink } from '../../places/router';
import { useMarks, type Mark, type MarkKind } from '../../state/marks';
import { formatFullTime, formatTime } from '../../text/text';
import { IconButton } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Empty } from '../../ui/States';
import { t } from '../../words/words';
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
    advice: t('Items you open in this browser appear here.'),
  },
};

/** The user's starred or recently opened items. */
export function MarksView({ kind }: { kind: MarkKind }) {
  const { marks, all } = useMarks(kind);
  const { title, icon, nothing, advice } = TEXTS[kind];
  useEffect(() => {
    document.title = `${title} – CloudSync`;
  }, [title]);
  return (
    <div className="page">
      <h1>{title}</h1>
      {all.length === 0 && (
        <Empty icon={icon} title={nothing}>
          {advice}
        </Empty>
      )}
      <ul className="marks" aria-label={title}>
        {all.map((mark) => (
          <li key={JSON.stringify(mark.place)}>
            <Line mark={mark} isRecent={kind === 'recent'} />
            <IconButton label={t('Remove from this list')} onClick={() => marks.remove(mark.place)}>
              <X />
            </IconButton>
          </li>
        ))}
      </ul>
    </div>
  );
}

function Line({ mark: { place, name, kind, time }, isRecent }: { mark: Mark; isRecent: boolean }) {
  return (
    <ViewLink to={{ view: kind === 'dir' ? 'folder' : 'preview', place }}>
      <EntryIcon kind={kind} name={name} />
      <span className="rows-text">
        <Name>{name}</Name>
        <span className="soft">
          <Name>{parentPathOf(place)}</Name>
        </span>
      </span>
      {isRecent && <time title={formatFullTime(time)}>{formatTime(time)}</time>}
    </ViewLink>
  );
}

/** The item's parent folders. */
function parentPathOf(place: Place): string {
  const start = place.ns === undefined ? t('My files') : t('Shared with me');
  return [start, ...namesOf(parentOf(place))].join(' / ');
}
