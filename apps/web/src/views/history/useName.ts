import { useNames } from '../sharing/useNames';

/** The name of whoever has this login. Rows with the same login share one request. */
export function useName(login: string): string {
  return useNames([login])(login);
}
