import type { Activity } from '../../api/schema';

/** Consecutive similar actions by one user, newest first. */
export interface ActivityItem {
  who: string;
  what: Activity['what'];
  activities: Activity[];
}

export interface Day {
  /** Start time. */
  time: number;
  items: ActivityItem[];
}

/** Groups activity by day and merges similar actions. */
export function groupByDay(activities: readonly Activity[]): Day[] {
  const days: Day[] = [];
  for (const activity of activities) {
    const time = startOfDay(activity.time);
    let day = days.at(-1);
    if (day?.time !== time) days.push((day = { time, items: [] }));
    const last = day.items.at(-1);
    if (last?.who === activity.who && last.what === activity.what) last.activities.push(activity);
    else day.items.push({ who: activity.who, what: activity.what, activities: [activity] });
  }
  return days;
}

/** The current path of an activity's item; `undefined` if it was deleted. `activities` are newest first. */
export function currentPathOf(activity: Activity, activities: readonly Activity[]): string | undefined {
  let { path } = activity;
  let isGone = activity.what === 'removed';
  const later = activities.filter(({ seq }) => seq > activity.seq).reverse();
  for (const { what, path: eventPath, from } of later) {
    if (what === 'moved' && from !== undefined && isUnder(path, from))
      path = eventPath + path.slice(from.length);
    else if (what === 'removed' && isUnder(path, eventPath)) isGone = true;
    else if (what === 'restored' && isUnder(path, eventPath)) isGone = false;
  }
  return isGone ? undefined : path;
}

export function startOfDay(time: number): number {
  return new Date(time).setHours(0, 0, 0, 0);
}

function isUnder(path: string, folder: string): boolean {
  return `${path}/`.startsWith(`${folder}/`);
}
