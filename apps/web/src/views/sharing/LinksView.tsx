import { useQuery } from '@tanstack/react-query';
import { Link2 } from 'lucide-react';
import { useState } from 'react';
import { placeOf } from '../../api/items';
import type { Link } from '../../api/schema';
import { fetchLinks } from '../../api/sharing';
import { viewOfItem } from '../../places/address';
import { nameOf } from '../../places/place';
import { ViewLink } from '../../places/router';
import { keys } from '../../state/keys';
import { useTitle } from '../../state/site';
import { Dialog } from '../../ui/Dialog';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { Whereabouts } from '../marks/Whereabouts';
import { EditLink } from './LinkForm';
import { LinkRow } from './LinkRow';
import './sharing.css';

/** The user's links, and everybody's links to the user's files, newest first. */
export function LinksView() {
  const links = useQuery({ queryKey: keys.allLinks, queryFn: () => fetchLinks() });
  const [edited, setEdited] = useState<Link>();
  useTitle(t('My links'));
  return (
    <div className="page">
      <h1>{t('My links')}</h1>
      {links.isPending && <Loading />}
      {links.error && !links.data && <Failed error={links.error} onRetry={links.refetch} />}
      {links.data?.length === 0 && (
        <Empty icon={<Link2 />} title={t('No links yet')}>
          {t('Share a file or folder to create a link that works without an account.')}
        </Empty>
      )}
      <ul className="rows all-links" aria-label={t('My links')}>
        {links.data
          ?.toSorted((a, b) => b.created - a.created)
          .map((link) => (
            <LinkRow key={link.id} link={link} onEdit={() => setEdited(link)}>
              <Target link={link} />
            </LinkRow>
          ))}
      </ul>
      {edited && (
        <Dialog title={t('Edit link')} onClose={() => setEdited(undefined)} isWide>
          <EditLink link={edited} onClose={() => setEdited(undefined)} />
        </Dialog>
      )}
    </div>
  );
}

/** What a link leads to, and where that is now. */
function Target({ link }: { link: Link }) {
  const place = link.place && placeOf(link.place);
  const kind = link.is_file ? 'file' : 'dir';
  const name = (place && nameOf(place)) || link.path || t('Shared folder');
  const title = (
    <strong>
      <Name>{name}</Name>
    </strong>
  );
  return (
    <div className="link-target">
      <EntryIcon kind={kind} name={name} />
      <div className="rows-text">
        {place ? <ViewLink to={viewOfItem(place, kind)}>{title}</ViewLink> : title}
        {place ? (
          <Whereabouts place={place} />
        ) : (
          !link.is_lapsed && (
            <span className="soft">{t('In the trash or deleted, so the link does not work')}</span>
          )
        )}
      </div>
    </div>
  );
}
