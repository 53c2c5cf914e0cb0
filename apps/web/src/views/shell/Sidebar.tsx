import { useQuery } from '@tanstack/react-query';
import {
  CircleArrowDown,
  CircleUserRound,
  Clock,
  Folder,
  GitMerge,
  Images,
  Inbox,
  Link2,
  LogOut,
  MonitorDown,
  Search,
  ShieldCheck,
  Star,
  Trash2,
  Users,
  type LucideIcon,
} from 'lucide-react';
import { fetchConflicts } from '../../api/conflicts';
import { searchFrom, type View } from '../../places/address';
import { HOME } from '../../places/place';
import { goTo, ViewLink } from '../../places/router';
import { isPhone } from '../../state/device';
import { keys } from '../../state/keys';
import { useSession, useSignOut } from '../../state/session';
import { useStore } from '../../state/store';
import { Brand } from '../../ui/Brand';
import { Menu } from '../../ui/Menu';
import { formatSize, initialOf } from '../../text/text';
import { t } from '../../words/words';
import { useUnreadCount } from '../inbox/useInbox';
import { useShareNotices } from '../sharing/useReceived';
import './sidebar.css';

interface Link {
  to: View;
  label: string;
  /** For a phone's bar. */
  shortLabel?: string;
  icon: LucideIcon;
  isCurrent: (view: View) => boolean;
  /** How many items await the user there. */
  count?: number;
}

const isIn = (view: View, isOwn: boolean) =>
  (view.view === 'folder' || view.view === 'preview' || view.view === 'past') &&
  (view.place.ns === undefined) === isOwn;

const LINKS: Link[] = [
  {
    to: { view: 'folder', place: HOME },
    label: t('My files'),
    shortLabel: t('Files'),
    icon: Folder,
    isCurrent: (view) => isIn(view, true),
  },
  {
    to: { view: 'photos', folder: HOME },
    label: t('Photos'),
    icon: Images,
    isCurrent: (view) => view.view === 'photos',
  },
  {
    to: { view: 'shared' },
    label: t('Shared'),
    icon: Users,
    isCurrent: (view) => view.view === 'shared' || view.view === 'bucket' || isIn(view, false),
  },
];

/** On a phone these are in the account menu, so that its bar has five items. */
const WIDE_LINKS: Link[] = [
  {
    to: { view: 'recent' },
    label: t('Recent'),
    icon: Clock,
    isCurrent: (view) => view.view === 'recent',
  },
  {
    to: { view: 'favourites' },
    label: t('Favourites'),
    icon: Star,
    isCurrent: (view) => view.view === 'favourites',
  },
  {
    to: { view: 'offline' },
    label: t('Offline files'),
    icon: CircleArrowDown,
    isCurrent: (view) => view.view === 'offline',
  },
  {
    to: { view: 'trash', place: HOME },
    label: t('Trash'),
    icon: Trash2,
    isCurrent: (view) => view.view === 'trash',
  },
];

const INBOX: Link = {
  to: { view: 'inbox' },
  label: t('Inbox'),
  icon: Inbox,
  isCurrent: (view) => view.view === 'inbox',
};

const MY_LINKS: Link = {
  to: { view: 'links' },
  label: t('My links'),
  icon: Link2,
  isCurrent: (view) => view.view === 'links',
};

/** Listing conflicts visits every shared folder, so the count is refreshed rarely. */
const CONFLICTS_PERIOD = 120_000;

const CONFLICTS: Link = {
  to: { view: 'conflicts' },
  label: t('Conflicts'),
  icon: GitMerge,
  isCurrent: (view) => view.view === 'conflicts',
};

const ADMINISTRATION: Link = {
  to: { view: 'administration', page: 'people' },
  label: t('Administration'),
  icon: ShieldCheck,
  isCurrent: (view) => view.view === 'administration',
};

export function Sidebar({ view }: { view: View }) {
  const { is_admin } = useSession();
  const search: Link = {
    to: searchFrom(view),
    label: t('Search'),
    icon: Search,
    isCurrent: (view) => view.view === 'search',
  };
  const conflicts = useQuery({
    queryKey: keys.conflicts,
    queryFn: fetchConflicts,
    staleTime: CONFLICTS_PERIOD,
    refetchInterval: CONFLICTS_PERIOD,
  });
  const others = [
    MY_LINKS,
    { ...CONFLICTS, count: conflicts.data?.length },
    ...(is_admin ? [ADMINISTRATION] : []),
  ];
  const unseen = useShareNotices(view.view === 'shared');
  const main = LINKS.map((link) => (link.to.view === 'shared' ? { ...link, count: unseen } : link));
  const wide = [{ ...INBOX, count: useUnreadCount() }, ...WIDE_LINKS];
  const links = [search, ...main, ...wide, ...others];
  const hasBar = useStore(isPhone);
  return (
    <aside className="sidebar">
      <ViewLink className="sidebar-brand" to={{ view: 'folder', place: HOME }}>
        <Brand />
      </ViewLink>
      <nav aria-label="Main">
        {links.map(({ to, label, shortLabel, icon: Icon, isCurrent, count = 0 }, index) => (
          <ViewLink
            key={label}
            className={index <= main.length ? 'sidebar-link' : 'sidebar-link sidebar-other'}
            to={to}
            aria-current={isCurrent(view) ? 'page' : undefined}
          >
            <Icon aria-hidden />
            {(hasBar && shortLabel) || label} {count > 0 && <span className="sidebar-count">{count}</span>}
          </ViewLink>
        ))}
      </nav>
      <ViewLink className="sidebar-sync" to={{ view: 'desktop' }}>
        <MonitorDown aria-hidden />
        {t('Get the desktop app')}
      </ViewLink>
      <Quota />
      <UserMenu links={hasBar ? [...wide, ...others] : others} />
    </aside>
  );
}

/** The user's storage usage, with a bar if there is a quota. */
function Quota() {
  const { used, quota, is_guest } = useSession();
  if (is_guest) return null;
  if (quota === null) return <p className="quota">{t('{size} stored', { size: formatSize(used) })}</p>;
  const isFull = used > quota * 0.9;
  return (
    <div className="quota">
      <progress
        aria-label={t('Storage')}
        max={quota}
        value={Math.min(used, quota)}
        data-full={isFull || undefined}
      />
      <p>{t('{part} of {all}', { part: formatSize(used), all: formatSize(quota) })}</p>
    </div>
  );
}

function UserMenu({ links }: { links: readonly Link[] }) {
  const { name, login } = useSession();
  const signOut = useSignOut();

  const actions = [
    // Phones have no space for separate links.
    ...links.map(({ to, label, icon, count }) => ({
      label: count ? `${label} (${count})` : label,
      icon,
      run: () => goTo(to),
    })),
    { label: t('Get the desktop app'), icon: MonitorDown, run: () => goTo({ view: 'desktop' }) },
    { label: t('Account'), icon: CircleUserRound, run: () => goTo({ view: 'account' }) },
    { label: t('Sign out'), icon: LogOut, run: signOut },
  ];
  const shown = name || login;
  return (
    <Menu actions={actions}>
      <button type="button" className="me" data-waiting={links.some(({ count }) => count) || undefined}>
        <span className="avatar" aria-hidden>
          {initialOf(shown)}
        </span>
        <span className="me-name">
          <strong>{shown}</strong>
          {name && <span>{login}</span>}
        </span>
      </button>
    </Menu>
  );
}
