import { useState } from 'react';
import type { RouteLine } from '../../api/schema';
import { ROLES } from '../../places/rights';
import { quietly } from '../../state/act';
import { useSession } from '../../state/session';
import { foldForSearch } from '../../text/text';
import { Field } from '../../ui/Field';
import { Name } from '../../ui/Name';
import { Failed, Loading, ProblemLine } from '../../ui/States';
import { counted, t } from '../../words/words';
import { Avatar, GROUP } from './Avatar';
import { Person } from './Person';
import { nameOfHolder, notesOnRoute } from './routes';
import type { Grants } from './useGrants';
import type { Routing } from './useRoutes';

/** Longer lists get a search field. */
const SHOWN_COUNT_MAX = 30;

/** Lists everyone with access, and their roles. The item's own links have a list of their own. */
export function PeopleList({ routing: { routes, end, left }, grants }: { routing: Routing; grants: Grants }) {
  const [searchText, setSearchText] = useState('');
  if (routes.data === undefined)
    return routes.error ? <Failed error={routes.error} onRetry={routes.refetch} /> : <Loading />;
  const all = routes.data.routes
    .filter(({ kind, on }) => on !== 'below' && (kind !== 'link' || on !== 'here'))
    .toSorted((one, other) => Number(other.role === 'owner') - Number(one.role === 'owner'));
  const found = all.filter(({ who }) =>
    foldForSearch(`${who.name} ${who.login}`).includes(foldForSearch(searchText.trim())),
  );
  const shown = found.slice(0, SHOWN_COUNT_MAX + 1);
  const row = (route: RouteLine) => {
    const { kind, on, role, who, ns } = route;
    const key = `${kind} ${who.login} ${ns} ${role === 'owner' ? role : ''}`;
    return on === 'here' && kind !== 'other' && role !== 'owner' ? (
      <Person
        key={key}
        route={route}
        isBusy={grants.isBusy || end.isPending}
        onRole={(chosen) => quietly(grants.apply([{ who: who.login, role: chosen }]))}
        onRemove={() => end.mutate(who)}
      />
    ) : (
      <Fixed key={key} route={route} />
    );
  };
  return (
    <>
      <ProblemLine error={end.error} />
      {left.length > 0 && (
        <div className="refusals" role="alert">
          {left.map((line) => (
            <p key={line}>{line}</p>
          ))}
        </div>
      )}
      {all.length > SHOWN_COUNT_MAX + 1 && (
        <Field
          label={t('Find someone with access')}
          type="search"
          value={searchText}
          onChange={(event) => setSearchText(event.target.value)}
        />
      )}
      <ul className="rows sharing-list" aria-label={t('People with access')}>
        {shown.map(row)}
      </ul>
      {found.length > shown.length && (
        <p className="soft">{t('and {others}', { others: counted(found.length - shown.length, 'other') })}</p>
      )}
      <Inside routes={routes.data.routes} />
    </>
  );
}

/** Those who reach only something inside a folder. */
function Inside({ routes }: { routes: readonly RouteLine[] }) {
  const listed = new Set(routes.filter(({ on }) => on !== 'below').map(({ who }) => who.login));
  const inside = routes.filter(({ who }) => !listed.has(who.login));
  if (inside.length === 0) return null;
  const count = String(new Set(inside.map(({ who }) => who.login)).size);
  return (
    <details className="ask-why">
      <summary>{t('Access only to something inside ({count})', { count })}</summary>
      <ul className="rows sharing-list">
        {inside.map((route) => (
          <Fixed
            key={`${route.kind} ${route.who.login} ${route.ns} ${route.place} ${route.role}`}
            route={route}
          />
        ))}
      </ul>
    </details>
  );
}

/** Access that is changed elsewhere: the owner's, or that to something above or inside. */
function Fixed({ route }: { route: RouteLine }) {
  const { login } = useSession();
  const name = route.kind === 'link' ? t('Anyone with the link') : nameOfHolder(route.who);
  const notes = notesOnRoute(route);
  return (
    <li>
      <Avatar who={GROUP.test(route.who.login) ? route.who.login : name} />
      <span className="rows-text">
        <Name>{route.who.login === login ? t('{who} (you)', { who: name }) : name}</Name>
        {notes.length > 0 && <span className="soft">{notes.join(' · ')}</span>}
      </span>
      <span className="soft">{ROLES[route.role]}</span>
    </li>
  );
}
