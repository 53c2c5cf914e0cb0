import { useSignOut } from '../../state/session';
import { Button } from '../../ui/Button';
import { t } from '../../words/words';
import { NewCodes } from '../account/NewCodes';
import { SigningOut } from './SigningOut';
import { ClosedGate } from './Gate';

interface Props {
  /** The dialog is open. It outlasts the requirement, since it ends with the recovery codes. */
  isEnrolling: boolean;
  onEnrolling: (isEnrolling: boolean) => void;
}

/** The only page for somebody who lacks the second factor that their organisation requires. */
export function RequireCodes({ isEnrolling, onEnrolling }: Props) {
  const signOut = useSignOut();
  return (
    <ClosedGate title={t('Set up two-factor authentication')}>
      <p>
        {t(
          'Your organisation requires a code from your phone as well as your password. Your files are waiting until you have set that up.',
        )}
      </p>
      <Button variant="main" onClick={() => onEnrolling(true)}>
        {t('Set up an authenticator')}
      </Button>
      <Button onClick={signOut}>{t('Sign out')}</Button>
      {isEnrolling && <NewCodes onClose={() => onEnrolling(false)} />}
      <SigningOut />
    </ClosedGate>
  );
}
