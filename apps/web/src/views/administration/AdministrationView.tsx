import { ShieldCheck } from 'lucide-react';
import type { ReactNode } from 'react';
import { ADMINISTRATION_PAGES, type AdministrationPage } from '../../places/address';
import { ViewLink } from '../../places/router';
import { useSession } from '../../state/session';
import { useTitle } from '../../state/site';
import { Empty } from '../../ui/States';
import { t } from '../../words/words';
import { AuditPage } from './AuditPage';
import { ClusterPage } from './ClusterPage';
import { DirectoryPage } from './DirectoryPage';
import { GroupsPage } from './GroupsPage';
import { IndexingPage } from './IndexingPage';
import { LinksPage } from './LinksPage';
import { OwnersPage } from './owners/OwnersPage';
import { PeoplePage } from './PeoplePage';
import { AccountPage } from './person/AccountPage';
import { RulesPage } from './rules/RulesPage';
import './administration.css';

const PAGES: Record<AdministrationPage, [label: string, page: ReactNode]> = {
  people: [t('People'), <PeoplePage />],
  groups: [t('Groups'), <GroupsPage />],
  teams: [t('Team folders'), <OwnersPage kind="team" />],
  services: [t('Service accounts'), <OwnersPage kind="service" />],
  links: [t('Links'), <LinksPage />],
  rules: [t('Rules'), <RulesPage />],
  directory: [t('Directory'), <DirectoryPage />],
  audit: [t('Audit'), <AuditPage />],
  cluster: [t('Cluster'), <ClusterPage />],
  jobs: [t('Jobs'), <IndexingPage />],
};

interface Props {
  page: AdministrationPage;
  /** The account whose own page is shown. */
  login: string | undefined;
}

/** The administration pages for the organisation and the cluster. */
export default function AdministrationView({ page, login }: Props) {
  const { is_admin } = useSession();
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
              ref={each === page ? reveal : undefined}
              aria-current={each === page ? 'page' : undefined}
            >
              {PAGES[each][0]}
            </ViewLink>
          ))}
        </nav>
      </header>
      {login === undefined ? <Page key={page} page={page} /> : <AccountPage key={login} login={login} />}
    </div>
  );
}

function Page({ page }: { page: AdministrationPage }) {
  const [label, content] = PAGES[page];
  useTitle(label);
  return content;
}

/** Keeps the current tab in sight where they do not all fit. */
function reveal(tab: HTMLElement | null) {
  const tabs = tab?.parentElement;
  if (!tab || !tabs) return undefined;
  const observer = new ResizeObserver(() => {
    tabs.scrollLeft = tab.offsetLeft - (tabs.clientWidth - tab.offsetWidth) / 2;
  });
  observer.observe(tabs);
  return () => observer.disconnect();
}
