import { useState } from 'react';
import { saveBlob } from '../../state/downloads';
import type { NamedDraft } from '../../state/leftovers';
import { useStore } from '../../state/store';
import { awaitedWork, type UnsentWork } from '../../state/unsent-work';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { counted, t } from '../../words/words';

/** More files are only counted. */
const NAME_COUNT_MAX = 10;

/** Shows what signing out is waiting for, if anything. */
export function SigningOut() {
  const work = useStore(awaitedWork);
  return work && <Waiting {...work} />;
}

function Waiting({ sending, drafts, answer }: UnsentWork & { answer: (leaves: boolean) => void }) {
  const [saved, setSaved] = useState<readonly NamedDraft[]>([]);
  const save = (draft: NamedDraft) => {
    saveBlob(draft.name, new Blob([draft.text], { type: 'application/octet-stream' }));
    setSaved([...saved, draft]);
  };
  const isSaved = ({ key, text }: NamedDraft) => saved.some((each) => each.key === key && each.text === text);
  // A page cannot tell whether a download was kept, so a saved draft still waits for a click.
  const losesWork = sending.length > 0 || !drafts.every(isSaved);
  const files =
    sending.length > NAME_COUNT_MAX ? counted(sending.length, 'file') : sending.map(quoted).join(', ');
  return (
    <Dialog title={t('You are still signed in')} onClose={() => answer(false)}>
      {sending.length > 0 && (
        <p>
          {t(
            'Waiting for your changes to {files} to reach the server. If an upload has stopped, cancel and see what it needs.',
            { files },
          )}
        </p>
      )}
      {drafts.map((draft) => (
        <p key={draft.key}>
          {draft.isComment
            ? t('You have typed a comment and not posted it.')
            : t('Your draft of {name} is only in this browser.', { name: quoted(draft.name) })}{' '}
          <Button onClick={() => save(draft)}>{t('Save as a file')}</Button>
        </p>
      ))}
      {drafts.length === 0 && <p>{t('Then you will be signed out.')}</p>}
      <div className="dialog-footer">
        <Button onClick={() => answer(false)} data-first>
          {t('Cancel')}
        </Button>
        <Button variant={losesWork ? 'danger' : 'main'} onClick={() => answer(true)}>
          {losesWork ? t('Discard and sign out') : t('Sign out')}
        </Button>
      </div>
    </Dialog>
  );
}
