import { useMutation } from '@tanstack/react-query';
import { ChevronRight } from 'lucide-react';
import { useState, type MouseEvent } from 'react';
import { fetchEntry } from '../../api/files';
import type { Activity, ActivityKind } from '../../api/schema';
import { parentOf, isSame, nameOf, type Place } from '../../places/place';
import { goTo, isPlainClick, ViewLink } from '../../places/router';
import { initialOf } from '../../text/text';
import { Name } from '../../ui/Name';
import { ProblemLine } from '../../ui/States';
import { counted, t, type Words } from '../../words/words';
import { currentPathOf, type ActivityItem } from './activity';
import { formatClock } from './moment';
import { Sentence } from './Sentence';
import { useName } from './useName';

export const SENTENCES: Record<ActivityKind, Words> = {
  created: '{who} added {name}',
  changed: '{who} changed {name}',
  moved: '{who} moved {name}',
  removed: '{who} deleted {name}',
  restored: '{who} restored {name}',
  shared: '{who} shared {name}',
};

interface Props {
  item: ActivityItem;
  /** All loaded activity, used to trace later moves and deletions. */
  all: readonly Activity[];
  placeOf: (path: string) => Place;
  onLeave: () => void;
}

/** `Mira changed notes.md`. For several items, shows a count that expands to a list. */
export function ActivityLine(props: Props) {
  const { what, activities } = props.item;
  const who = useName(props.item.who);
  const [isOpen, setOpen] = useState(false);
  const [last] = activities;
  const names = new Set(activities.map(({ path }) => path));
  if (last === undefined) return null;
  if (names.size === 1) {
    return (
      <li>
        <Line {...props} activity={last} />
      </li>
    );
  }
  return (
    <li>
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary className="event">
          <Avatar who={who} />
          <span className="event-text">
            <Sentence
              words={SENTENCES[what]}
              parts={{ who: <b>{who}</b>, name: counted(names.size, 'item') }}
            />
            <ChevronRight aria-hidden />
          </span>
          <time className="event-time">{formatClock(last.time)}</time>
        </summary>
        {isOpen && (
          <ul className="event-items">
            {activities.map((activity) => (
              <li key={activity.seq} className="event">
                <span className="event-text">
                  <ItemLink {...props} activity={activity} />
                  <PreviousLocation activity={activity} />
                </span>
                <TimeLink {...props} activity={activity} />
              </li>
            ))}
          </ul>
        )}
      </details>
    </li>
  );
}

type LineProps = Props & { activity: Activity };

function Line(props: LineProps) {
  const { what } = props.activity;
  const who = useName(props.activity.who);
  return (
    <div className="event">
      <Avatar who={who} />
      <span className="event-text">
        <Sentence words={SENTENCES[what]} parts={{ who: <b>{who}</b>, name: <ItemLink {...props} /> }} />
        <PreviousLocation activity={props.activity} />
      </span>
      <TimeLink {...props} />
    </div>
  );
}

function Avatar({ who }: { who: string }) {
  return (
    <span className="avatar" aria-hidden>
      {initialOf(who)}
    </span>
  );
}

/** The affected item, linked if it still exists. A click looks up its current state and opens it. */
function ItemLink({ activity, all, placeOf, onLeave }: LineProps) {
  const now = currentPathOf(activity, all);
  const place = placeOf(now ?? activity.path);
  const open = useMutation({
    mutationFn: () => fetchEntry(place),
    onSuccess: ({ kind }) => {
      onLeave();
      goTo({ view: kind === 'dir' ? 'folder' : 'preview', place });
    },
  });
  const name = nameOf({ path: activity.path }) || '/';
  if (now === undefined) return <Name>{name}</Name>;
  const follow = (event: MouseEvent) => {
    if (!isPlainClick(event)) return;
    event.preventDefault();
    open.mutate();
  };
  return (
    <>
      <ViewLink to={{ view: 'folder', place: parentOf(place) }} onClick={follow}>
        <Name>{name}</Name>
      </ViewLink>
      <ProblemLine error={open.error} />
    </>
  );
}

/** The item's previous location or name. */
function PreviousLocation({ activity: { path, from } }: { activity: Activity }) {
  if (from === undefined) return null;
  const isRenamed = isSame(parentOf({ path }), parentOf({ path: from }));
  return (
    <span className="soft event-from">
      <Sentence
        words={isRenamed ? 'renamed from {name}' : 'moved from {name}'}
        parts={{ name: <Name>{isRenamed ? nameOf({ path: from }) : parentOf({ path: from }).path}</Name> }}
      />
    </span>
  );
}

/** A timestamp that links to the folder as of that time. */
function TimeLink({ activity: { path, time }, placeOf, onLeave }: LineProps) {
  return (
    <ViewLink
      className="event-time"
      to={{ view: 'past', place: parentOf(placeOf(path)), time }}
      onClick={(event) => isPlainClick(event) && onLeave()}
      title={t('View the folder at this point')}
    >
      <time>{formatClock(time)}</time>
    </ViewLink>
  );
}
