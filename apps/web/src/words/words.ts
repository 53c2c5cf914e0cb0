import type german from './de';
import type { nouns } from './de/nouns';

/** UI strings are written in English and serve as the keys of the translation tables. */
export type Words = keyof typeof german;
export type Noun = keyof typeof nouns;

export const LANGUAGES = { en: 'English', de: 'Deutsch' } as const;
export type Language = keyof typeof LANGUAGES;

interface Translations {
  words: Record<string, string>;
  /** Singular and plural forms. */
  nouns: Record<string, readonly [string, string]>;
}

const KEY = 'cloudsync.language';
let translations: Translations | undefined;
let activeLanguage: Language = 'en';

/** The active UI language. */
export function language(): Language {
  return activeLanguage;
}

/** The user's choice, or else the browser's preferred language. */
function wantedLanguage(): Language {
  const preferences = [localStorage.getItem(KEY) ?? '', ...navigator.languages];
  const known = preferences.map((tag) => tag.slice(0, 2)).find((tag) => tag in LANGUAGES);
  return (known ?? 'en') as Language;
}

export function chooseLanguage(wanted: Language) {
  localStorage.setItem(KEY, wanted);
  location.reload();
}

/** Loads the translations. Must finish before any module with UI strings loads. */
export async function loadTranslations(): Promise<void> {
  activeLanguage = wantedLanguage();
  document.documentElement.lang = activeLanguage;
  if (activeLanguage === 'de') {
    const [{ default: words }, { nouns }] = await Promise.all([import('./de'), import('./de/nouns')]);
    translations = { words, nouns };
  }
}

/** Translates a string, replacing `{name}` with the value of that name. */
export function t(words: Words, values: Record<string, string | number> = {}): string {
  const text = translations?.words[words] ?? words;
  return text.replace(/\{(\w+)\}/g, (whole, name: string) => String(values[name] ?? whole));
}

/** `1 file`, `2 files`. */
export function counted(count: number, noun: Noun): string {
  const one = translations?.nouns[noun]?.[0] ?? noun;
  const many = translations?.nouns[noun]?.[1] ?? `${noun}s`;
  // Loading the locale's number formats would delay the start.
  return `${count < 1000 ? count : count.toLocaleString(activeLanguage)} ${count === 1 ? one : many}`;
}
