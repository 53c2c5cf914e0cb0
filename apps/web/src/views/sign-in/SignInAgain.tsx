import { useEffect, useRef } from 'react';
import { useSession } from '../../state/session';
import { t } from '../../words/words';
import { SignIn } from './SignIn';

interface Props {
  lacksCodes: boolean | undefined;
  onSignedIn: (password: string) => void;
}

/** Hides the page after the session ends, without losing unsaved input. */
export function SignInAgain({ lacksCodes, onSignedIn }: Props) {
  const { login } = useSession();
  const cover = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const before = document.activeElement;
    cover.current?.showModal();
    cover.current?.querySelector<HTMLElement>('[type=password]')?.focus();
    return () => {
      if (before instanceof HTMLElement) before.focus();
    };
  }, []);
  return (
    <dialog
      ref={cover}
      className="gate-cover"
      aria-label={t('Sign in')}
      onKeyDown={(event) => {
        if (event.key === 'Escape') event.preventDefault();
      }}
      onCancel={(event) => event.preventDefault()}
      onClose={(event) => event.currentTarget.showModal()}
    >
      <SignIn
        expected={login}
        note={
          lacksCodes
            ? t('Your organisation now requires two-factor authentication. Sign in again to set it up.')
            : t('You were signed out. Your unsaved changes are still here.')
        }
        onSignedIn={onSignedIn}
      />
    </dialog>
  );
}
