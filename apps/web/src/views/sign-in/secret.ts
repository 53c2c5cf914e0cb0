/** The links in emails carry their secrets after the `#`, which browsers do not send to servers. */
import { Problem } from '../../api/problem';

/** The parts between the colons. Some mail programs encode the `@` of a login. */
export function readSecret(): string[] {
  return location.hash.slice(1).replaceAll(/%40/g, '@').replaceAll(/%2B/gi, '+').split(':');
}

/** Whether the server has refused a link's secret, because it is used up, expired or wrong. */
export function isSpent(error: unknown): boolean {
  return error instanceof Problem && ['wrong_password', 'denied', 'not_found'].includes(error.code);
}
