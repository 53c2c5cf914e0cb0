import { X } from 'lucide-react';
import { useEffect, useId, useRef, type MouseEvent, type ReactNode } from 'react';
import { IconButton } from './Button';
import { t } from '../words/words';
import './dialog.css';

interface Props {
  title: ReactNode;
  onClose: () => void;
  isWide?: boolean;
  /** Shown at the edge of the window. In a wide one, the page makes room for it and stays in use. */
  isPanel?: boolean;
  children: ReactNode;
}

/** Leaves a list enough room beside a panel. */
const WIDE = '(min-width: 1200px)';

/** A native dialog, which closes on Escape and restores focus. Unless it stands beside the page, it traps focus. */
export function Dialog({ title, onClose, isWide = false, isPanel = false, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useEffect(() => {
    const shown = dialog.current;
    const before = document.activeElement;
    if (isPanel && matchMedia(WIDE).matches && document.querySelector('dialog:modal') === null) shown?.show();
    else shown?.showModal();
    const first = shown?.querySelector<HTMLElement>('[data-first]');
    first?.focus();
    if (first instanceof HTMLInputElement) selectStem(first);
    return () => {
      shown?.close();
      // The previously focused element, such as a menu item, may be gone.
      const canRefocus = before instanceof HTMLElement && before.isConnected && before !== document.body;
      const beneath =
        document.querySelector<HTMLElement>('dialog:modal') ??
        document.querySelector<HTMLElement>('[role=grid]');
      (canRefocus ? before : beneath)?.focus();
    };
  }, [isPanel]);
  useEffect(() => {
    // A sheet that covers a phone's page looks like a page of its own, so Back closes it, if the browser tells us.
    if (!(isPanel || isWide) || typeof navigation === 'undefined') return;
    const closeInstead = (event: NavigateEvent) => {
      if (event.navigationType !== 'traverse' || !event.cancelable) return;
      if (matchMedia(WIDE).matches) return;
      event.preventDefault();
      onClose();
    };
    navigation.addEventListener('navigate', closeInstead);
    return () => navigation.removeEventListener('navigate', closeInstead);
  }, [isPanel, isWide, onClose]);
  const closeOutside = (event: MouseEvent) => {
    if (event.target === dialog.current && dialog.current.matches(':modal')) onClose();
  };
  return (
    <dialog
      ref={dialog}
      className={isPanel ? 'dialog dialog-side' : isWide ? 'dialog dialog-wide' : 'dialog'}
      aria-labelledby={id}
      onMouseDown={closeOutside}
      onKeyDown={({ key, defaultPrevented, currentTarget }) => {
        // Only a modal dialog is cancelled by the browser.
        if (key === 'Escape' && !defaultPrevented && !currentTarget.matches(':modal')) onClose();
      }}
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
    >
      <div className="dialog-page">
        <div className="dialog-head">
          <h2 id={id}>{title}</h2>
          <IconButton label={t('Close')} onClick={onClose}>
            <X />
          </IconButton>
        </div>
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
