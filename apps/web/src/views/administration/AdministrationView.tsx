import { ShieldCheck } from 'lucide-react';
import { type ComponentType } from 'react';
import { ADMINISTRATION_PAGES, type AdministrationPage } from '../../places/address';
import { ViewLink } from '../../places/router';
import { useSession } from '../../state/session';
import { useTitle } from '../../state/site';
import { Empty } from '../../ui/States';
import { t } from '../../words/words';
import { AuditPage } from './AuditPage';
import { ClusterPage } from './ClusterPage';
import { GroupsPage } from './GroupsPage';
import { IndexingPage } from './IndexingPage';
import { PeoplePage } from './PeoplePage';
import './administration.css';

const PAGES: Record<AdministrationPage, [label: string, page: ComponentType]> = {
  cluster: [t('Cluster'), ClusterPage],
  jobs: [t('Jobs'), IndexingPage],
  people: [t('People'), PeoplePage],
  groups: [t('Groups'), GroupsPage],
  audit: [t('Audit'), AuditPage],
};

/** The administration pages for users, groups and the cluster. */
export default function AdministrationView({ page }: { page: AdministrationPage }) {
  const { is_admin } = useSession();
  const [label, Page] = PAGES[page];
  useTitle(label);
  if (!is_admin) {
    return (
      <Empty icon={<ShieldCheck />} title={t('Administrators only')}>
        {t('Contact an administrator if you need something changed.')}
      </Empty>
    );
  }
  return (
    <div className="administration">
      <header className="administration-head">
        <h1>{t('Administration')}</h1>
        <nav aria-label={t('Administration')}>
          {ADMINISTRATION_PAGES.map((each) => (
            <ViewLink
              key={each}
              to={{ view: 'administration', page: each }}
              aria-current={each === page ? 'page' : undefined}
            >
              {PAGES[each][0]}
            </ViewLink>
          ))}
        </nav>
      </header>
      <Page />
    </div>
  );
}
