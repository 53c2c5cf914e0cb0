import { ChevronRight } from 'lucide-react';
import { Fragment, type HTMLAttributes } from 'react';
import type { View } from '../../places/address';
import { withPath, namesOf, type Place } from '../../places/place';
import { ViewLink } from '../../places/router';
import { useTitle } from '../../state/site';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import './crumbs.css';

export interface Crumb {
  name: string;
  to: View;
}

interface Props {
  place: Place;
  /** The leading crumbs, which represent the root. */
  start: readonly Crumb[];
  /** Extra props for a folder link, such as drop handlers. */
  linkProps: (place: Place) => HTMLAttributes<HTMLElement>;
}

/** Breadcrumbs to a folder. The last one is the page title. */
export function Crumbs({ place, start, linkProps }: Props) {
  const names = namesOf(place);
  const trail = names.map((name, depth): Crumb => {
    return { name, to: { view: 'folder', place: withPath(place, names.slice(0, depth + 1)) } };
  });
  const all = [...start, ...trail];
  const last = all.at(-1)?.name ?? '';
  useTitle(last);
  return (
    <nav className="crumbs" aria-label={t('Path')}>
      {all.slice(0, -1).map(({ name, to }, depth) => (
        <Fragment key={depth}>
          <ViewLink to={to} {...(to.view === 'folder' ? linkProps(to.place) : {})}>
            <Name>{name}</Name>
          </ViewLink>
          <ChevronRight aria-hidden />
        </Fragment>
      ))}
      <h1>
        <Name>{last}</Name>
      </h1>
    </nav>
  );
}
