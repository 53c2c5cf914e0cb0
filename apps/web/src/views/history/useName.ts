import { t } from '../../words/words';
import { useNames } from '../sharing/useNames';

/** The name of whoever has this login. Rows with the same login share one request. */
export function useName(login: string): string {
  const nameOf = useNames([login]);
  return login.startsWith('link/') ? t('A guest') : nameOf(login);
}
