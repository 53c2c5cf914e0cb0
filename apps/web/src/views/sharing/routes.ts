import type { NamedPerson, RouteLine, RoutesLeft } from '../../api/schema';
import { formatTime, quoted } from '../../text/text';
import { t } from '../../words/words';
import { GROUP } from './Avatar';
import { notesOn } from './useNames';

export function nameOfHolder({ login, name }: NamedPerson): string {
  return name || login.replace(GROUP, '');
}

/** A home is named `~ann`. */
function folderOf({ place }: RouteLine): string {
  return place.startsWith('~') ? t('all files of {who}', { who: place.slice(1) }) : quoted(place);
}

/** Who it is, and where and how long their access holds. */
export function notesOnRoute(route: RouteLine): string[] {
  const { kind, who, on, role, until, is_paused } = route;
  const isPerson = (kind === 'member' || kind === 'file_share') && !GROUP.test(who.login);
  return [
    ...(isPerson && role !== 'owner' ? notesOn(who.login, who.name, who.invited_by) : []),
    ...(GROUP.test(who.login) ? [t('Group')] : []),
    ...(who.is_guest ? [t('guest')] : []),
    ...(on === 'above' && role !== 'owner' ? [t('Through {folder}', { folder: folderOf(route) })] : []),
    ...(on === 'below' ? [quoted(route.place.replace(/^\//, ''))] : []),
    ...(until === null ? [] : [t('Until {time}', { time: formatTime(until) })]),
    ...(is_paused ? [t('Does not work for now')] : []),
  ];
}

/** A sentence for each way in which somebody who was removed may still get in. */
export function describeLeft(person: NamedPerson, { remaining, unknown }: RoutesLeft): string[] {
  const who = nameOfHolder(person);
  const describe = (route: RouteLine) => {
    const folder = route.on === 'here' ? t('this item') : folderOf(route);
    return route.who.login === person.login
      ? t('{who} still has access through {folder}.', { who, folder })
      : t('{who} still has access through {folder}, in the group {group}.', {
          who,
          folder,
          group: nameOfHolder(route.who),
        });
  };
  const closed = (path: string) =>
    t('{folder} is closed to you, so {who} may still have access there.', { who, folder: quoted(path) });
  return [...new Set([...remaining.map(describe), ...unknown.map(closed)])];
}
