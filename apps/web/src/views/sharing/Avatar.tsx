import { Users } from 'lucide-react';
import { initialOf } from '../../text/text';

export const GROUP = /^group\//;

/** The avatar of a user or group. */
export function Avatar({ who }: { who: string }) {
  return (
    <span className="avatar" aria-hidden>
      {GROUP.test(who) ? <Users /> : initialOf(who)}
    </span>
  );
}
