import { X } from 'lucide-react';
import { useEffect, useRef, useState } from 'react';
import { act } from '../state/act';
import { dismiss, useNotices, type Notice } from '../state/notices';
import { IconButton } from './Button';
import { t } from '../words/words';
import './notices.css';

const DISPLAY_TIME = 8000;

/** The toast area. */
export function Notices() {
  const notices = useNotices();
  const area = useRef<HTMLDivElement>(null);
  const problem = notices.findLast(({ isProblem }) => isProblem)?.id;
  useEffect(() => {
    const shown = area.current;
    if (problem === undefined || !shown || !document.querySelector('.dialog:modal')) return undefined;
    // Only a popover is drawn above a modal dialog.
    shown.popover = 'manual';
    shown.showPopover();
    return () => shown.removeAttribute('popover');
  }, [problem]);
  return (
    <div ref={area} className="notices" role="status" aria-live="polite">
      {notices.map((notice) => (
        <NoticeLine key={notice.id} notice={notice} />
      ))}
    </div>
  );
}

/** A toast that dismisses itself unless the user is reading or using it. */
function NoticeLine({ notice }: { notice: Notice }) {
  const [isPaused, setPaused] = useState(false);
  const { id, text, action, isProblem } = notice;
  useEffect(() => {
    if (isPaused) return undefined;
    const timer = setTimeout(() => dismiss(id), DISPLAY_TIME);
    return () => clearTimeout(timer);
  }, [id, isPaused]);
  const pause = () => setPaused(true);
  const resume = () => setPaused(false);
  return (
    <div
      className={isProblem ? 'notice notice-problem' : 'notice'}
      onPointerEnter={pause}
      onPointerLeave={resume}
      onFocus={pause}
      onBlur={resume}
    >
      <p>{text}</p>
      {action && (
        <button
          type="button"
          className="notice-action"
          onClick={() => {
            dismiss(id);
            act(action.run);
          }}
        >
          {action.label}
        </button>
      )}
      <IconButton label={t('Dismiss')} onClick={() => dismiss(id)}>
        <X />
      </IconButton>
    </div>
  );
}
