import { X } from 'lucide-react';
import { useEffect, useState } from 'react';
import { dismiss, useNotices, type Notice } from '../state/notices';
import { IconButton } from './Button';
import { t } from '../words/words';
import './notices.css';

const DISPLAY_TIME = 8000;

/** The toast area. */
export function Notices() {
  return (
    <div className="notices" role="status" aria-live="polite">
      {useNotices().map((notice) => (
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
            void action.run();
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
