import { Link2 } from 'lucide-react';
import { useState } from 'react';
import { fetchAllLinks } from '../../api/organisation';
import { keys } from '../../state/keys';
import { Empty } from '../../ui/States';
import { t } from '../../words/words';
import { LinkRows } from './LinkRows';
import { MorePages } from './MorePages';
import { QueryResult } from './QueryResult';
import { Search } from './Search';
import { usePages } from './usePages';
import { useSettled } from './useSettled';

/** Everybody's links. */
export function LinksPage() {
  const [search, setSearch] = useState('');
  const words = useSettled(search);
  const query = usePages(keys.organisationLinks(words), (after) => fetchAllLinks(words, after));
  const links = query.data?.pages.flatMap((page) => page.links);
  return (
    <div className="administration-page">
      <div className="people-tools groups-tools">
        <Search label={t('Search by item or username')} value={search} onChange={setSearch} />
      </div>
      <QueryResult query={{ ...query, data: links }}>
        {(all) =>
          all.length > 0 ? (
            <LinkRows links={all} />
          ) : (
            <Empty icon={<Link2 />} title={t('No links found')}>
              {t('Public links, file requests and single files that are shared appear here.')}
            </Empty>
          )
        }
      </QueryResult>
      <MorePages query={query} />
    </div>
  );
}
