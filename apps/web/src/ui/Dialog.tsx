import { X } from 'lucide-react';
import { useEffect, useId, useRef, type MouseEvent, type ReactNode } from 'react';
import { IconButton } from './Button';
import { t } from '../words/words';
import './dialog.css';

interface Props {
  title: ReactNode;
  onClose: () => void;
  isWide?: boolean;
  /** Shown as a panel at the edge of the window. */
  isPanel?: boolean;
  children: ReactNode;
}

/** A native modal dialog: traps focus, closes on Escape and restores focus. */
export function Dialog({ title, onClose, isWide = false, isPanel = false, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useEffect(() => {
    const shown = dialog.current;
    const before = document.activeElement;
    shown?.showModal();
    const first = shown?.querySelector<HTMLElement>('[data-first]');
    first?.focus();
    if (first instanceof HTMLInputElement) selectStem(first);
    return () => {
      shown?.close();
      // The previously focused element, such as a menu item, may be gone.
      const canRefocus = before instanceof HTMLElement && before.isConnected && before !== document.body;
      const beneath =
        document.querySelector<HTMLElement>('dialog[open]') ??
        document.querySelector<HTMLElement>('[role=grid]');
      (canRefocus ? before : beneath)?.focus();
    };
  }, []);
  const closeOutside = (event: MouseEvent) => {
    if (event.target === dialog.current) onClose();
  };
  return (
    <dialog
      ref={dialog}
      className={isPanel ? 'dialog dialog-side' : isWide ? 'dialog dialog-wide' : 'dialog'}
      aria-labelledby={id}
      onMouseDown={closeOutside}
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
    >
      <div className="dialog-page">
        <header className="dialog-head">
          <h2 id={id}>{title}</h2>
          <IconButton label={t('Close')} onClick={onClose}>
            <X />
          </IconButton>
        </header>
        {children}
      </div>
    </dialog>
  );
}

/** Selects a file name without its extension. */
function selectStem(input: HTMLInputElement) {
  const end = input.dataset['first'] === 'stem' ? input.value.lastIndexOf('.') : -1;
  if (end > 0) input.setSelectionRange(0, end);
  else if (input.value !== '') input.select();
}
