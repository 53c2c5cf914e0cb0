import { language } from '../words/words';

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];

/** Formats are slow to create, so each is made when it is first needed. */
export function once<T>(create: () => T): () => T {
  let made: T | undefined;
  return () => (made ??= create());
}

/** By fraction digits. */
const NUMBERS = [0, 1].map((maximumFractionDigits) =>
  once(() => new Intl.NumberFormat(language(), { maximumFractionDigits, useGrouping: false })),
);

/** Formats a size such as `1.2 MB`, in decimal units like disk vendors and the CLI. */
export function formatSize(bytes: number): string {
  let [value, unit] = [bytes, 0];
  while (value >= 999.5 && unit < UNITS.length - 1) [value, unit] = [value / 1000, unit + 1];
  const digits = unit === 0 || value >= 99.95 ? 0 : 1;
  return `${NUMBERS[digits]?.().format(value) ?? ''} ${UNITS[unit] ?? ''}`;
}

const dates = (options: Intl.DateTimeFormatOptions) =>
  once(() => new Intl.DateTimeFormat(undefined, options));
const TIME = dates({ hour: '2-digit', minute: '2-digit' });
const DAY = dates({ day: 'numeric', month: 'short' });
const DATE = dates({ day: 'numeric', month: 'short', year: 'numeric' });
const FULL = dates({ dateStyle: 'full', timeStyle: 'medium' });

/** The shortest clear form: a time for today, a day for this year, or else the full date. */
export function formatTime(time: number, now = new Date()): string {
  const date = new Date(time);
  if (date.toDateString() === now.toDateString()) return TIME().format(date);
  return date.getFullYear() === now.getFullYear() ? DAY().format(date) : DATE().format(date);
}

export function formatFullTime(time: number): string {
  return FULL().format(new Date(time));
}

/** Formats a remaining time: `40 s`, `12 min`, `3 h`. */
export function formatDuration(seconds: number): string {
  if (seconds < 90) return `${Math.max(1, Math.round(seconds))} s`;
  return seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

const SPANS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1000],
] as const;

/** Formats a length of time in words: `0.25 seconds`, `1.5 hours`, `7 days`. */
export function formatSpan(ms: number): string {
  const [unit, size] = SPANS.find(([, each]) => ms >= each) ?? SPANS[3];
  const maximumFractionDigits = ms < 1000 ? 3 : 1;
  return (ms / size).toLocaleString(language(), {
    style: 'unit',
    unit,
    unitDisplay: 'long',
    maximumFractionDigits,
  });
}

/** Quotes a name for use in a sentence, removing bidirectional overrides. */
export function quoted(name: string): string {
  const [open, close] = language() === 'de' ? '„“' : '“”';
  return `${open ?? ''}${name.replace(BIDI_AND_CONTROLS, '')}${close ?? ''}`;
}

/** Normalizes text for search: lower case, without accents. */
export function foldForSearch(text: string): string {
  return text.normalize('NFKD').replace(/\p{M}/gu, '').toLowerCase();
}

/** A name's initial, for an avatar. */
export function initialOf(name: string): string {
  return String.fromCodePoint(name.codePointAt(0) ?? 63).toUpperCase();
}

/** Invisible characters that change how text is displayed: control characters and bidirectional overrides. */
export const BIDI_AND_CONTROLS = /([\u0000-\u001f\u007f-\u009f\u2028\u2029\u202a-\u202e\u2066-\u2069])/g;
