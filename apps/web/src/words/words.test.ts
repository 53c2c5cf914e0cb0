import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const SOURCE = join(import.meta.dirname, '..');
const LISTS = join(import.meta.dirname, 'de');

const sources = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' })
  .filter((name) => /\.tsx?$/.test(name) && !name.startsWith('words/') && !name.includes('.test.'))
  .map((name) => readFileSync(join(SOURCE, name), 'utf8'))
  .join('\n');

test('every translated string is used by the app and appears in only one list', async () => {
  const seen = new Set<string>();
  for (const file of readdirSync(LISTS).filter((name) => !/^(index|nouns)\./.test(name))) {
    const { default: words } = (await import(join(LISTS, file))) as { default: Record<string, string> };
    for (const [text, german] of Object.entries(words)) {
      expect(seen.has(text), `twice: ${text}`).toBe(false);
      seen.add(text);
      const quoted = [`'${text.replaceAll("'", "\\'")}'`, `"${text}"`, `\`${text}\``];
      expect(
        quoted.some((each) => sources.includes(each)),
        `unused: ${text}`,
      ).toBe(true);
      const names = (of: string) => [...of.matchAll(/\{\w+\}/g)].map(String).sort();
      expect(names(german), text).toEqual(names(text));
    }
  }
});
