import { useState } from 'react';
import { nameOf } from '../../places/place';
import { t } from '../../words/words';
import { Button } from '../../ui/Button';
import { quoted } from '../../text/text';
import type { ConflictResolution, Upload, UploadQueue } from '../../upload/queue';

interface Props {
  upload: Upload;
  /** Number of further name conflicts. */
  others: number;
  queue: UploadQueue;
}

/** Asks how to resolve a name conflict. Other uploads continue meanwhile. */
export function TakenName({ upload, others, queue }: Props) {
  const [isForAll, setForAll] = useState(false);
  const answer = (answer: ConflictResolution) => () => queue.answer(upload, answer, isForAll);
  const name = quoted(upload.names.at(-1) ?? '');
  const where = upload.names.at(-2) ?? nameOf(upload.folder);
  return (
    <div className="taken" role="group" aria-label={t('Name already in use')}>
      <p>
        {upload.hasChanged
          ? t('{name} has changed since you chose to replace it.', { name })
          : where === ''
            ? t('{name} already exists in this folder.', { name })
            : t('{name} already exists in {folder}.', { name, folder: quoted(where) })}
      </p>
      <div className="taken-answers">
        <Button
          variant="main"
          onClick={answer('replace')}
          title={t('The existing file is kept as an older version')}
        >
          {t('Replace')}
        </Button>
        <Button onClick={answer('keep-both')}>{t('Keep both')}</Button>
        <Button onClick={answer('skip')}>{t('Skip')}</Button>
      </div>
      <label>
        <input type="checkbox" checked={isForAll} onChange={(event) => setForAll(event.target.checked)} />
        {t('Apply to all')}
        {others > 0 && ` (${t('{count} more so far', { count: others })})`}
      </label>
    </div>
  );
}
