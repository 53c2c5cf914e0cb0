import { useQuery } from '@tanstack/react-query';
import { Lock, Share2 } from 'lucide-react';
import type { ReactNode } from 'react';
import { parentOf, type Place } from '../../places/place';
import { keys } from '../../state/keys';
import { findClosed } from '../../state/tree';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Empty, Loading } from '../../ui/States';
import { t } from '../../words/words';
import type { FolderDialogRequest } from './FolderDialogs';
import { routesQuery } from './useControlled';

const ASKED_COUNT_MAX = 3;

interface Props {
  place: Place;
  openDialog: (dialog: FolderDialogRequest) => void;
  /** What to show unless a closed folder is the reason. */
  children: ReactNode;
}

/** Stands in for a folder that the user does not reach. */
export function NoAccess({ place, openDialog, children }: Props) {
  const { data: closed, isLoading } = useQuery({
    queryKey: [...keys.details(place), 'closed'],
    queryFn: () => findClosed(place),
    gcTime: 0,
  });
  if (!closed) return isLoading ? <Loading /> : children;
  return (
    <Closed
      place={closed.place}
      name={closed.entry.name}
      onShare={() => openDialog({ what: 'share', ...closed })}
    />
  );
}

function Closed({ place, name, onShare }: { place: Place; name: string; onShare: () => void }) {
  const own = useQuery(routesQuery(place));
  const around = useQuery(routesQuery(parentOf(place)));
  if (!own.isFetched || !around.isFetched) return <Loading />;
  const members = around.data?.routes.filter(({ kind, on }) => kind === 'member' && on !== 'below') ?? [];
  // A team's folder has managers instead of an owner.
  const inCharge = members.some(({ role }) => role === 'owner') ? 'owner' : 'manager';
  const names = members.filter(({ role }) => role === inCharge).map(({ who }) => who.name || who.login);
  const who = [...new Set(names)].slice(0, ASKED_COUNT_MAX).join(', ');
  const ask = who ? t('Ask {who} for access.', { who }) : t('Ask whoever shared it with you for access.');
  return (
    <Empty icon={<Lock />} title={t('This folder is closed')}>
      {t('Only its members can open {folder}.', { folder: quoted(name) })}{' '}
      {own.isSuccess ? t('You can choose its members, and add yourself.') : ask}
      {own.isSuccess && (
        <div className="pane-offers">
          <Button onClick={onShare}>
            <Share2 aria-hidden />
            {t('Share')}
          </Button>
        </div>
      )}
    </Empty>
  );
}
