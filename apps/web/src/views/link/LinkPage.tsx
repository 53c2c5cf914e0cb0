import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { Download } from 'lucide-react';
import { useEffect, useState } from 'react';
import { contentAddress, apiBaseOf } from '../../api/files';
import { Problem } from '../../api/problem';
import { fetchLinkTarget, openLink } from '../../api/sharing';
import type { Entry, Opened } from '../../api/schema';
import { LiveContext, useLiveConnection } from '../../live/useWatch';
import { parentOf, withPath, type Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { downloadArchive, downloadFile } from '../../state/downloads';
import { useDetails } from '../../state/folder';
import { keys } from '../../state/keys';
import { formatSize } from '../../text/text';
import { Button } from '../../ui/Button';
import { PasswordField } from '../../ui/PasswordField';
import { EntryIcon, Logo } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Notices } from '../../ui/Notices';
import { Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { UploadsContext, useNewUploads } from '../../upload/useUploads';
import { FolderPane } from '../files/FolderPane';
import { Thumbnail } from '../files/Thumbnail';
import { viewerOf } from '../preview/kind';
import { PreviewView } from '../preview/lazy';
import { MediaView } from '../preview/MediaView';
import { Unreadable } from '../preview/Unreadable';
import { OfflineBanner } from '../shell/OfflineBanner';
import { useStrayDrops } from '../shell/Shell';
import { ClosedGate, Gate } from '../sign-in/Gate';
import { UploadPanel } from '../uploads/UploadPanel';
import './link.css';

/** The page for a share link's visitor, with or without an account. */
export function LinkPage({ token, place, isOpen }: { token: string; place: Place; isOpen: boolean }) {
  const target = useQuery({ queryKey: keys.link(token), queryFn: () => fetchLinkTarget(token) });
  useEffect(() => {
    document.title = `${target.data?.name ?? t('Shared')} – CloudSync`;
  }, [target.data]);
  if (target.error instanceof Problem && target.error.code === 'wrong_password')
    return <Password token={token} reason={target.error.message} />;
  if (target.error instanceof Problem && target.error.code === 'not_found') {
    return (
      <ClosedGate title={t('Link unavailable')}>
        <p>{t('This link has expired or does not exist. Ask the sender for a new one.')}</p>
      </ClosedGate>
    );
  }
  if (target.error) return <Failed error={target.error} onRetry={target.refetch} />;
  if (target.data === undefined) return <Loading />;
  return target.data.kind === 'dir' ? (
    <SharedFolder
      place={isOpen ? parentOf(place) : place}
      target={target.data}
      file={isOpen ? place : undefined}
    />
  ) : (
    <SharedFile place={withPath(place, [])} target={target.data} />
  );
}

/** `reason` explains why the link did not open, which may also be that it expired. */
function Password({ token, reason }: { token: string; reason: string }) {
  const client = useQueryClient();
  const [password, setPassword] = useState('');
  const open = useMutation({
    mutationFn: () => openLink(token, password),
    onSuccess: () => client.invalidateQueries({ queryKey: keys.link(token) }),
  });
  return (
    <Gate
      title={t('Someone shared this with you')}
      note={reason}
      submit={t('Open')}
      error={open.error}
      isBusy={open.isPending}
      onSubmit={() => open.mutate()}
    >
      <PasswordField value={password} onChange={setPassword} autoComplete="off" autoFocus />
    </Gate>
  );
}

function SharedFolder({ place, target, file }: { place: Place; target: Opened; file: Place | undefined }) {
  useStrayDrops();
  const client = useQueryClient();
  const live = useLiveConnection(
    apiBaseOf(place),
    () => void client.invalidateQueries({ queryKey: keys.link(place.link) }),
  );
  const start = [{ name: target.name, to: { view: 'folder', place: withPath(place, []) } as const }];
  const downloadAll = () => downloadArchive(place, target.name || 'files');
  return (
    <LiveContext value={live}>
      <UploadsContext value={useNewUploads()}>
        <div className="link-page">
          <header className="link-head">
            <Logo />
            <p>{t('{who} shared this with you', { who: target.owner })}</p>
          </header>
          <main className="shell-main">
            <OfflineBanner />
            <FolderPane
              key={place.path}
              place={place}
              role={target.role}
              start={start}
              tools={() =>
                rightsOf(target.role).canSee && (
                  <Button onClick={downloadAll} aria-label={t('Download all')}>
                    <Download aria-hidden />
                    <span className="wide-only">{t('Download all')}</span>
                  </Button>
                )
              }
            />
          </main>
          {file && <PreviewView place={file} role={target.role} />}
          <UploadPanel />
          <Notices />
        </div>
      </UploadsContext>
    </LiveContext>
  );
}

function SharedFile({ place, target }: { place: Place; target: Opened }) {
  const details = useDetails(place);
  return (
    <main className="gate">
      <div className="gate-form link-file">
        {details.data ? (
          <FileFace place={place} entry={{ ...details.data, name: target.name }} />
        ) : (
          <EntryIcon kind={target.kind} name={target.name} />
        )}
        <h1>
          <Name>{target.name}</Name>
        </h1>
        <p className="soft">
          {t('{who} shared this with you', { who: target.owner })}
          {details.data && ` · ${formatSize(details.data.size)}`}
        </p>
        <Button variant="main" onClick={() => downloadFile(place, target.name)}>
          <Download aria-hidden />
          {t('Download')}
        </Button>
        <a className="button button-plain" href={contentAddress(place, false)} target="_blank" rel="noopener">
          {t('Open in browser')}
        </a>
      </div>
      <p className="gate-foot">CloudSync</p>
      <Notices />
    </main>
  );
}

/** A player for video and audio, and a thumbnail for everything else. */
function FileFace({ place, entry }: { place: Place; entry: Entry }) {
  const [isUnreadable, setUnreadable] = useState(false);
  const viewer = viewerOf(entry);
  if (viewer !== 'video' && viewer !== 'audio') return <Thumbnail place={place} entry={entry} isLarge />;
  if (isUnreadable) {
    return (
      <Unreadable place={place} onRetry={() => setUnreadable(false)}>
        <p role="alert">{t('Your browser cannot show this kind of file.')}</p>
      </Unreadable>
    );
  }
  return (
    <MediaView
      place={place}
      entry={entry}
      isVideo={viewer === 'video'}
      onUnreadable={() => setUnreadable(true)}
    />
  );
}
