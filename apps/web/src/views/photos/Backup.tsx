import { CloudUpload, X } from 'lucide-react';
import { useRef, type ChangeEvent } from 'react';
import { backUp } from '../../photos/backup';
import { backup, forgetBackup, whileChecking } from '../../photos/progress';
import type { Place } from '../../places/place';
import { act } from '../../state/act';
import { isSavingData } from '../../state/device';
import { confirm } from '../../state/questions';
import { useStore } from '../../state/store';
import { formatSize } from '../../text/text';
import { Button, IconButton } from '../../ui/Button';
import { Input } from '../../ui/Input';
import { ProblemLine } from '../../ui/States';
import { useUploads } from '../../upload/useUploads';
import { counted, t } from '../../words/words';

/**
 * Without the extensions, an iPhone converts its photos to JPEG, and a desktop hides them. Safari on a Mac
 * converts every picture whose own type is not listed, so it gets no list.
 */
const ACCEPTED =
  /Macintosh/.test(navigator.userAgent) && navigator.maxTouchPoints === 0
    ? undefined
    : 'image/jpeg,image/png,image/gif,image/heic,image/*,video/*,.heic,.heif,.dng';

export function BackupButton({ folder }: { folder: Place }) {
  const { queue } = useUploads();
  const input = useRef<HTMLInputElement>(null);
  const isChecking = useStore(backup)?.stop !== undefined;
  const onChosen = async ({ target }: ChangeEvent<HTMLInputElement>) => {
    const files = Array.from(target.files ?? []);
    target.value = '';
    const size = formatSize(files.reduce((sum, file) => sum + file.size, 0));
    const question = {
      title: t('Back up now?'),
      text: t('The data saver is on. This may upload up to {size}.', { size }),
      submit: t('Back up photos'),
      isHarmless: true,
    };
    if (files.length === 0 || (isSavingData() && !(await confirm(question)))) return;
    await whileChecking(() => backUp(files, folder, queue));
  };
  return (
    <div className="pane-tools">
      <Button variant="main" disabled={isChecking} onClick={() => input.current?.click()}>
        <CloudUpload aria-hidden />
        {t('Back up photos')}
      </Button>
      <Input
        ref={input}
        type="file"
        accept={ACCEPTED}
        multiple
        hidden
        onChange={(event) => act(() => onChosen(event))}
        aria-label={t('Photos to back up')}
      />
    </div>
  );
}

/** What the check has found. Whether the uploads succeed is for their own panel to say. */
export function BackupStatus() {
  const state = useStore(backup);
  if (state === undefined) return null;
  const { total, skipped, queued, stop, error } = state;
  const left = total - skipped - queued;
  const parts = [
    queued > 0 && t('New: {count}', { count: queued }),
    skipped > 0 && t('Duplicates skipped: {count}', { count: skipped }),
    left > 0 &&
      t(stop ? '{files} left to check' : '{files} not backed up: choose them again', {
        files: counted(left, 'file'),
      }),
  ];
  return (
    <div className="photos-backup" role="status">
      <div>
        <p>{parts.filter(Boolean).join(' · ')}</p>
        <ProblemLine error={error} />
      </div>
      {stop ? (
        <Button onClick={stop}>{t('Stop checking')}</Button>
      ) : (
        <IconButton label={t('Dismiss')} onClick={forgetBackup}>
          <X />
        </IconButton>
      )}
    </div>
  );
}
