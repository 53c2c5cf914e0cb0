import type { AuditFilter } from '../../api/organisation';

/** The fields of the audit log's search. Days are `2027-01-04`, or empty. */
export interface AuditFields {
  words: string;
  action: string;
  firstDay: string;
  lastDay: string;
}

/** Both days count whole, in the local time zone. */
export function filterOf({ words, action, firstDay, lastDay }: AuditFields): AuditFilter {
  return {
    q: `${action} ${words}`.trim(),
    since: timeOf(`${firstDay}T00:00`),
    until: timeOf(`${lastDay}T23:59:59.999`),
  };
}

function timeOf(text: string): number | undefined {
  const time = new Date(text).getTime();
  return Number.isNaN(time) ? undefined : Math.max(time, 0);
}
