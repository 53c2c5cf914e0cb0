import { useEffect, useRef, type ReactNode } from 'react';
import { Notices } from '../../ui/Notices';
import './frame.css';

interface Props {
  label: string;
  /** Images look best on a dark background. */
  isDark: boolean;
  onLeave: () => void;
  children: ReactNode;
}

/** A full-window dialog. The page beneath keeps its state and regains focus on close. */
export function Frame({ label, isDark, onLeave, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const shown = dialog.current;
    shown?.showModal();
    shown?.focus();
    return () => {
      shown?.close();
      document.querySelector<HTMLElement>('[role=grid]')?.focus();
    };
  }, []);
  return (
    <dialog
      ref={dialog}
      tabIndex={-1}
      className={isDark ? 'preview always-dark' : 'preview'}
      aria-label={label}
      onCancel={(event) => {
        event.preventDefault();
        if (event.target === dialog.current) onLeave();
      }}
      onClose={() => {
        // Browsers do not let a page prevent a dialog from closing twice in a row.
        if (dialog.current === null || dialog.current.open) return;
        dialog.current.showModal();
        onLeave();
      }}
    >
      {children}
      <Notices />
    </dialog>
  );
}
