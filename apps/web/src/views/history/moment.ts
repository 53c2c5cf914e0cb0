import { once } from '../../text/text';
import { language, t } from '../../words/words';
import { startOfDay } from './activity';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

/** The user's date locale for the UI language. */
const locale = navigator.languages.find((each) => each.startsWith(language())) ?? language();
const DAYS = once(() => new Intl.DateTimeFormat(locale, { dateStyle: 'full' }));
const MOMENTS = once(() => new Intl.DateTimeFormat(locale, { dateStyle: 'full', timeStyle: 'short' }));
const CLOCK = once(() => new Intl.DateTimeFormat(locale, { timeStyle: 'short' }));
const EXACT_CLOCK = once(() => new Intl.DateTimeFormat(locale, { timeStyle: 'medium' }));
const AGO = once(() => new Intl.RelativeTimeFormat(locale, { numeric: 'auto' }));

/** `Friday, 3 October 2026 at 14:05`. */
export function formatMoment(time: number): string {
  return MOMENTS().format(time);
}

export function formatClock(time: number): string {
  return CLOCK().format(time);
}

/** `Today`, `Yesterday`, or the day. */
export function formatDay(time: number, now = Date.now()): string {
  const days = Math.round((startOfDay(now) - startOfDay(time)) / DAY);
  if (days === 0) return t('Today');
  return days === 1 ? t('Yesterday') : DAYS().format(time);
}

/** `Yesterday, 14:05`. */
export function formatDayAndClock(time: number, hasSeconds = false): string {
  return `${formatDay(time)}, ${hasSeconds ? EXACT_CLOCK().format(time) : formatClock(time)}`;
}

/** `3 days ago`. */
export function formatAgo(time: number, now = Date.now()): string {
  const past = Math.max(now - time, 0);
  if (past < HOUR) return AGO().format(-Math.round(past / MINUTE), 'minute');
  if (past < DAY) return AGO().format(-Math.round(past / HOUR), 'hour');
  if (past < 60 * DAY) return AGO().format(-Math.round(past / DAY), 'day');
  return past < 700 * DAY
    ? AGO().format(-Math.round(past / (30.44 * DAY)), 'month')
    : AGO().format(-Math.round(past / (365.25 * DAY)), 'year');
}

/** Preset times. "A day ago" keeps the time of day across daylight saving changes. */
export function quickMoments(now = Date.now()): { label: string; time: number }[] {
  const before = (change: (date: Date) => unknown) => {
    const date = new Date(now);
    change(date);
    return date.getTime();
  };
  return [
    { label: t('An hour ago'), time: now - HOUR },
    { label: t('Yesterday'), time: before((date) => date.setDate(date.getDate() - 1)) },
    { label: t('A week ago'), time: before((date) => date.setDate(date.getDate() - 7)) },
    { label: t('A month ago'), time: before((date) => date.setDate(date.getDate() - 30)) },
  ];
}

/** Formats a time for a date and time input, in the local time zone. */
export function toField(time: number, precision: 'minute' | 'second' = 'minute'): string {
  const date = new Date(time);
  return new Date(time - date.getTimezoneOffset() * MINUTE)
    .toISOString()
    .slice(0, precision === 'second' ? 19 : 16);
}

/**
 * Returns the end of the entered minute, so that changes within it are included; `undefined` if the input is
 * invalid.
 */
export function fromField(text: string): number | undefined {
  const time = new Date(text).getTime();
  return Number.isNaN(time) || time < 0 ? undefined : time + MINUTE - 1;
}
