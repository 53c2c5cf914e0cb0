import { useQuery } from '@tanstack/react-query';
import { Link2 } from 'lucide-react';
import { useEffect } from 'react';
import { fetchLinks } from '../../api/sharing';
import { keys } from '../../state/keys';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { LinkRow } from './LinkRow';
import './sharing.css';

/** All links that the user has created, newest first. */
export function LinksView() {
  const links = useQuery({ queryKey: keys.allLinks, queryFn: () => fetchLinks() });
  useEffect(() => {
    document.title = `${t('My links')} – CloudSync`;
  }, []);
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
            <LinkRow key={link.id} link={link} isNamed />
          ))}
      </ul>
    </div>
  );
}
