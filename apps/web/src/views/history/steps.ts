import { fetchActivity } from '../../api/history';
import type { Activities, Activity } from '../../api/schema';
import type { Place } from '../../places/place';

/** Changes this close together count as one step. */
const STEP_GAP = 10_000;
/** The server's page size for changes. */
const PAGE_COUNT = 100;

export interface Steps {
  /** The last change at the selected time. */
  last?: Activity;
  /** The previous and next steps. */
  earlier?: Activity;
  later?: Activity;
}

/** Fetches the activity around a folder's journal position. */
export async function fetchSteps(place: Place, seq: number, signal: AbortSignal): Promise<Steps> {
  const fetchPage = (before: number | undefined) => fetchActivity(place, before, signal);
  const [until, later] = await Promise.all([fetchPage(seq + 1), findLater(seq, fetchPage)]);
  const [last] = until.activities;
  const earlier = earlierOf(until);
  return { ...(last && { last }), ...(earlier && { earlier }), ...(later && { later }) };
}

/** The newest activity that is not part of the same step as the first. */
export function earlierOf({ activities, next }: Activities): Activity | undefined {
  const end = activities.findIndex((each, index) => !isSameStep(activities[index - 1], each));
  if (end > 0) return activities[end];
  // A long step continues past this page.
  return next !== null && activities.length > 1 ? activities.at(-1) : undefined;
}

/**
 * Finds the end of the next step. The server lists changes newest first, so this queries nearby positions
 * first and then looks further ahead.
 */
export async function findLater(
  seq: number,
  fetchPage: (before: number | undefined) => Promise<Activities>,
): Promise<Activity | undefined> {
  for (const before of [seq + PAGE_COUNT + 1, seq + 100 * PAGE_COUNT + 1, undefined]) {
    const newer: Activity[] = [];
    let next: number | null | undefined = before;
    while (next !== null && (next === undefined || next > seq + 1)) {
      const page = await fetchPage(next);
      newer.push(...page.activities.filter((each) => each.seq > seq));
      next = page.activities.some((each) => each.seq <= seq) ? null : page.next;
    }
    newer.reverse();
    const end = newer.findIndex((each, index) => !isSameStep(newer[index - 1], each));
    if (newer.length > 0) return end > 0 ? newer[end - 1] : newer.at(-1);
  }
  return undefined;
}

function isSameStep(one: Activity | undefined, other: Activity): boolean {
  return (
    one === undefined ||
    (one.who === other.who && one.what === other.what && Math.abs(one.time - other.time) < STEP_GAP)
  );
}
