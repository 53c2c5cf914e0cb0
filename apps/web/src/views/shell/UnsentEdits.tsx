import { useEffect, useState } from 'react';
import { addStranded, removeStranded, useStranded, type Stranded } from '../../collab/stranded';
import { abandoned } from '../../collab/unsent';
import { quietly } from '../../state/act';
import { useObstacle } from '../../state/locks';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { TextArea } from '../../ui/Input';
import { t } from '../../words/words';
import { saveText } from '../account/saveText';
import { copyText } from '../sharing/copy';

/** How often to look for edits of tabs that have been closed since. */
const PERIOD = 30_000;

const REASONS = {
  deleted: t('This was deleted, or is no longer shared with you.'),
  denied: t('You can no longer edit this file. Ask its owner for access.'),
  large: t('This file is too large to edit here. Download it to edit it.'),
  binary: t('This file is not plain text, so it cannot be edited here.'),
  conflict: t(
    'Somebody else has changed the same text meanwhile. Your version is below, and the owner has it too.',
  ),
  malformed: t('The server could not read your changes.'),
};

/** Sends the edits that closed tabs have left, and offers the text of those that the server refuses. */
export function UnsentEdits({ owner }: { owner: string }) {
  const stranded = useStranded(owner);
  useEffect(() => {
    const send = async () => {
      const { files, texts } = await abandoned(owner);
      for (const text of texts) addStranded({ ...text, reason: 'conflict' });
      for (const file of files)
        quietly(new (await import('../../collab/LiveDocument')).LiveDocument(file).start());
    };
    // The next attempt may find the storage, or the network, available.
    const attempt = () => quietly(send());
    const timer = setInterval(attempt, PERIOD);
    attempt();
    return () => clearInterval(timer);
  }, [owner]);
  return stranded ? <Rescue stranded={stranded} /> : null;
}

function Rescue({ stranded }: { stranded: Stranded }) {
  const { file, text, reason, discard } = stranded;
  const [isCopied, setCopied] = useState(false);
  const isDenied = (typeof reason === 'string' ? reason : reason.code) === 'denied';
  const lock = useObstacle(file, isDenied);
  const close = () => removeStranded(stranded);
  return (
    <Dialog
      title={t('Your last changes to {name} were not saved', { name: quoted(file.name) })}
      onClose={close}
      isWide
    >
      <p>{lock ?? (typeof reason === 'string' ? REASONS[reason] : reason.message)}</p>
      <TextArea aria-label={t('Your text, to copy')} rows={10} value={text} readOnly data-first />
      <div className="dialog-footer">
        <Button onClick={() => discard().then(close)}>{t('Discard changes')}</Button>
        <Button onClick={() => copyText(text).then(setCopied)}>{isCopied ? t('Copied') : t('Copy')}</Button>
        <Button variant="main" onClick={() => saveText(file.name, 'text/plain', text)}>
          {t('Download')}
        </Button>
      </div>
    </Dialog>
  );
}
