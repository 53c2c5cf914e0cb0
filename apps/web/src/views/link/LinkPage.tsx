import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { Download } from 'lucide-react';
import { use, useEffect, useState } from 'react';
import { apiBaseOf } from '../../api/files';
import { toProblem } from '../../api/problem';
import { fetchLinkTarget, openLink } from '../../api/sharing';
import type { Opened } from '../../api/schema';
import { ownerOf } from '../../collab/unsent';
import { LiveContext, useLiveConnection } from '../../live/useWatch';
import { parentOf, withPath, type Place } from '../../places/place';
import { downloadArchive } from '../../state/downloads';
import { keys } from '../../state/keys';
import { SessionContext, useSignOut } from '../../state/session';
import { useTitle } from '../../state/site';
import { Brand } from '../../ui/Brand';
import { Button } from '../../ui/Button';
import { PasswordField } from '../../ui/PasswordField';
import { Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { UploadsContext, useNewUploads } from '../../upload/useUploads';
import { FolderPane } from '../files/FolderPane';
import { PreviewView } from '../preview/lazy';
import { OfflineBanner } from '../shell/OfflineBanner';
import { useStrayDrops } from '../shell/Shell';
import { SignedIn } from '../shell/SignedIn';
import { UnsentEdits } from '../shell/UnsentEdits';
import { ClosedGate, Gate } from '../sign-in/Gate';
import { UploadPanel } from '../uploads/UploadPanel';
import { SigningOut } from '../sign-in/SigningOut';
import { FilePage } from './FilePage';
import { LinkNotes, senderOf } from './LinkNotes';
import { PersonalFile } from './PersonalFile';
import { RequestPage } from './RequestPage';
import './link.css';

interface Props {
  token: string;
  place: Place;
  isOpen: boolean;
}

/** The page for a share link's visitor. Only a link that was made for one person needs an account. */
export function LinkPage(props: Props) {
  const [isPersonal, setPersonal] = useState(false);
  const page = <Target {...props} onPersonal={setPersonal} />;
  return isPersonal ? (
    <SignedIn note={t('Sign in to open the file that was shared with you.')}>{page}</SignedIn>
  ) : (
    <>
      {page}
      <UnsentEdits owner={ownerOf(undefined, props.token)} />
    </>
  );
}

function Target({ token, place, isOpen, onPersonal }: Props & { onPersonal: (isPersonal: true) => void }) {
  const { data, error, refetch } = useQuery({
    queryKey: keys.link(token),
    queryFn: () => fetchLinkTarget(token),
  });
  const code = error && toProblem(error).code;
  const isPersonal = code === 'sign_in_needed' || code === 'denied' || data?.is_personal === true;
  const isSignedIn = use(SessionContext) !== undefined;
  useEffect(() => {
    if (isPersonal) onPersonal(true);
  }, [isPersonal, onPersonal]);
  if (error && code === 'wrong_password') return <Password token={token} reason={error.message} />;
  if (code === 'denied') return <SomebodyElse />;
  if (error && code === 'not_found') {
    const gone = t('This link has expired or does not exist. Ask the sender for a new one.');
    return (
      <ClosedGate title={t('Link unavailable')}>
        <p>{toProblem(error).reason === 'link_paused' ? error.message : gone}</p>
      </ClosedGate>
    );
  }
  // A page that has loaded must outlast a lost connection, or its uploads would end.
  // So must an editor outlast the end of its session.
  const isPassing = error && (toProblem(error).isTransient || code === 'sign_in_needed');
  if (error && (data === undefined || !isPassing)) return <Failed error={error} onRetry={refetch} />;
  if (data === undefined || (data.is_personal && !isSignedIn)) return <Loading />;
  return <Opening place={place} target={data} isOpen={isOpen} />;
}

function Opening({ place, target, isOpen }: { place: Place; target: Opened; isOpen: boolean }) {
  useTitle(target.name);
  // Showing a file counts as a download.
  if (target.is_personal && target.kind !== 'dir' && target.downloads_left === null)
    return <PersonalFile place={withPath(place, [])} target={target} />;
  if (target.kind !== 'dir') return <FilePage place={withPath(place, [])} target={target} />;
  if (target.role === 'uploader') return <RequestPage place={withPath(place, [])} target={target} />;
  return (
    <SharedFolder
      place={isOpen ? parentOf(place) : place}
      target={target}
      file={isOpen ? place : undefined}
    />
  );
}

function SomebodyElse() {
  const signOut = useSignOut();
  return (
    <ClosedGate title={t('Shared with somebody else')}>
      <p>
        {t('This link opens only for the person it was made for. Ask the sender to share the file with you.')}
      </p>
      <Button onClick={signOut}>{t('Sign in with another account')}</Button>
      <SigningOut />
    </ClosedGate>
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
            <Brand />
            <p>{t('{who} shared this with you', { who: senderOf(target) })}</p>
            <LinkNotes target={target} />
          </header>
          <main className="shell-main">
            <OfflineBanner />
            <FolderPane
              key={place.path}
              place={place}
              role={target.role}
              start={start}
              tools={() => (
                <Button onClick={downloadAll} aria-label={t('Download all')}>
                  <Download aria-hidden />
                  <span className="wide-only">{t('Download all')}</span>
                </Button>
              )}
            />
          </main>
          {file && <PreviewView place={file} role={target.role} />}
          <UploadPanel />
        </div>
      </UploadsContext>
    </LiveContext>
  );
}
