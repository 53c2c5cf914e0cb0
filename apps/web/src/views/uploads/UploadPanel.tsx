import { useVirtualizer } from '@tanstack/react-virtual';
import { ChevronDown, ChevronUp, CircleCheck, Pause, Play, X } from 'lucide-react';
import { useRef, useState } from 'react';
import { childOf } from '../../places/place';
import { isPhone } from '../../state/device';
import { formatDuration, formatSize, quoted } from '../../text/text';
import { Input } from '../../ui/Input';
import { counted, t } from '../../words/words';
import { Button, IconButton } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import type { Upload } from '../../upload/queue';
import { useUploads, useUploadsView } from '../../upload/useUploads';
import { TakenName } from './TakenName';
import './uploads.css';

/** The typical height; error messages can take more lines. */
const ROW_HEIGHT = 48;

/** Upload progress, shown in the corner of every page. */
export function UploadPanel() {
  const { queue } = useUploads();
  const { uploads, isBusy, isPaused, speed } = useUploadsView();
  const [isWanted, setOpen] = useState<boolean>();
  if (uploads.length === 0) return null;
  const asking = uploads.filter(({ state }) => state === 'asking');
  const failed = uploads.filter(({ state }) => state === 'failed').length;
  const missing = uploads.filter(({ state }) => state === 'missing').length;
  const [first] = asking;
  // On a phone the list would cover half the page.
  const isOpen = isWanted ?? (!isPhone.get() || failed + missing > 0);
  return (
    <section ref={makeRoom} className="uploads" aria-label={t('Uploads')}>
      <header>
        <div role="status">
          <h2>{isPaused ? t('Paused') : headline(uploads, isBusy, failed, missing)}</h2>
        </div>
        <IconButton label={isOpen ? t('Hide list') : t('Show list')} onClick={() => setOpen(!isOpen)}>
          {isOpen ? <ChevronDown /> : <ChevronUp />}
        </IconButton>
        {!isBusy && (
          <IconButton label={t('Close')} onClick={() => queue.clear()}>
            <X />
          </IconButton>
        )}
      </header>
      {isBusy && <Total uploads={uploads} speed={speed} />}
      {first && <TakenName key={first.id} upload={first} others={asking.length - 1} queue={queue} />}
      {isOpen && <List uploads={uploads} onCancel={(upload) => queue.cancel([upload])} />}
      {(isBusy || failed > 0) && (
        <footer>
          {isBusy && (
            <Button onClick={() => queue.setPaused(!isPaused)}>
              {isPaused ? <Play aria-hidden /> : <Pause aria-hidden />}
              {isPaused ? t('Resume') : t('Pause')}
            </Button>
          )}
          {isBusy && <Button onClick={() => queue.cancelAll()}>{t('Cancel all')}</Button>}
          {failed > 0 && (
            <Button variant="main" onClick={() => queue.retry()}>
              {t('Retry {files}', { files: counted(failed, 'file') })}
            </Button>
          )}
        </footer>
      )}
    </section>
  );
}

/** Tells the lists beneath the panel how far their last rows must be able to scroll up. */
function makeRoom(panel: HTMLElement) {
  const { style } = document.documentElement;
  const observer = new ResizeObserver(() => style.setProperty('--uploads-height', `${panel.offsetHeight}px`));
  observer.observe(panel);
  return () => {
    observer.disconnect();
    style.removeProperty('--uploads-height');
  };
}

function headline(uploads: readonly Upload[], isBusy: boolean, failed: number, missing: number): string {
  const done = uploads.filter(({ state }) => state === 'done').length;
  if (isBusy) return t('Uploading {files}', { files: counted(uploads.length - missing, 'file') });
  if (missing > 0) return t('{files} to choose again', { files: counted(missing, 'file') });
  return failed > 0
    ? t('{files} not uploaded', { files: counted(failed, 'file') })
    : t('{files} uploaded', { files: counted(done, 'file') });
}

function Total({ uploads, speed }: { uploads: readonly Upload[]; speed: number }) {
  const included = uploads.filter(({ state }) => !['cancelled', 'skipped', 'missing'].includes(state));
  const size = included.reduce((sum, { size }) => sum + size, 0);
  const sent = included.reduce((sum, upload) => sum + upload.sent, 0);
  const done = included.filter(({ state }) => state === 'done').length;
  return (
    <div className="uploads-total">
      <progress aria-label={t('All uploads')} max={Math.max(size, 1)} value={sent} />
      <span>
        {t('{part} of {all}', { part: done, all: included.length })} ·{' '}
        {t('{part} of {all}', { part: formatSize(sent), all: formatSize(size) })}
        {speed > 0 && ` · ${formatSize(speed)}/s`}
        {speed > 0 && sent < size && ` · ${formatDuration((size - sent) / speed)}`}
      </span>
    </div>
  );
}

/** Active uploads sort first, so that they stay visible in a long queue. */
const STATE_ORDER = {
  missing: 0,
  sending: 1,
  asking: 2,
  failed: 3,
  waiting: 4,
  cancelled: 5,
  skipped: 5,
  done: 6,
};

function List({ uploads, onCancel }: { uploads: readonly Upload[]; onCancel: (upload: Upload) => void }) {
  const box = useRef<HTMLUListElement>(null);
  const shown = uploads.toSorted((a, b) => STATE_ORDER[a.state] - STATE_ORDER[b.state]);
  const virtual = useVirtualizer({
    count: shown.length,
    getScrollElement: () => box.current,
    estimateSize: () => ROW_HEIGHT,
    getItemKey: (index) => shown[index]?.id ?? index,
  });
  return (
    <ul ref={box} className="uploads-list" tabIndex={0} aria-label={t('Files')}>
      <li aria-hidden style={{ height: virtual.getTotalSize() }} />
      {virtual.getVirtualItems().map(({ index, start }) => {
        const upload = shown[index];
        if (upload === undefined) return null;
        return (
          <li
            key={upload.id}
            ref={virtual.measureElement}
            data-index={index}
            className="upload"
            style={{ transform: `translateY(${start}px)` }}
          >
            <EntryIcon kind={upload.isFolder ? 'dir' : 'file'} name={upload.names.at(-1) ?? ''} />
            <div className="upload-text">
              <Name>{upload.names.at(-1) ?? ''}</Name>
              <State upload={upload} />
            </div>
            {upload.state === 'missing' && <ChooseAgain upload={upload} />}
            {['sending', 'waiting', 'asking', 'missing'].includes(upload.state) && (
              <IconButton label={t('Cancel')} onClick={() => onCancel(upload)}>
                <X />
              </IconButton>
            )}
            {upload.state === 'done' && <CircleCheck className="upload-done" aria-label={t('Uploaded')} />}
          </li>
        );
      })}
    </ul>
  );
}

/**
 * Requests the file again, because browsers do not let a page persist large files. Dropping it on the same
 * folder also works.
 */
function ChooseAgain({ upload: { folder, names, into } }: { upload: Upload }) {
  const { queue } = useUploads();
  const input = useRef<HTMLInputElement>(null);
  const stored = names.at(-1) ?? '';
  const name = quoted(stored);
  const resume = (file: File | undefined) => {
    if (file === undefined) return;
    // A file request puts the sender's name in front.
    const files = [{ names: [stored.endsWith(` - ${file.name}`) ? stored : file.name], file }];
    queue.add(childOf(folder, ...names.slice(0, -1)), { files, folders: [] }, undefined, into);
  };
  return (
    <>
      <Button aria-label={t('Choose {name} again', { name })} onClick={() => input.current?.click()}>
        {t('Choose')}
      </Button>
      <Input ref={input} type="file" hidden onChange={({ target }) => resume(target.files?.[0])} />
    </>
  );
}

function State({ upload: { state, sent, size, problem } }: { upload: Upload }) {
  switch (state) {
    case 'sending':
      return <progress aria-label={t('Uploaded')} max={Math.max(size, 1)} value={sent} />;
    case 'failed':
      return (
        <span className="upload-problem">
          {problem?.isAccessEnded
            ? t('Your access to its folder has ended since. Retry if you have it again.')
            : problem?.message}
        </span>
      );
    case 'missing':
      return (
        <span className="soft">
          {sent > 0
            ? t('Resumes at {part}%', { part: Math.floor((100 * sent) / size) })
            : t('Choose it again')}
        </span>
      );
    case 'asking':
      return <span className="soft">{t('Name already in use')}</span>;
    case 'done':
      return null;
    default:
      return (
        <span className="soft">
          {{ waiting: t('Waiting'), skipped: t('Skipped'), cancelled: t('Cancelled') }[state]}
        </span>
      );
  }
}
