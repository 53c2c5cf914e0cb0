/** Parses users and groups from text that is typed, or pasted from a list or an email client. */
export function parseRecipients(text: string): string[] {
  const found = text
    // `"Lee, Ann" <ann@example.org>`: the name may have a comma.
    .replace(/"[^"]*"/g, ' ')
    .split(/[,;\n\r]+/)
    .flatMap((part) => {
      const addresses = [...part.matchAll(/<([^<>\s]+)>/g)].map((match) => match[1] ?? '');
      return addresses.length > 0 ? addresses : part.split(/\s+/);
    })
    .map((who) => who.replace(/^mailto:/i, ''))
    .filter((who) => who !== '');
  return [...new Map(found.map((who) => [who.toLowerCase(), who])).values()];
}

/** Splits the input at the start of the last name. */
function splitLast(text: string): [string, string] {
  const start = /[^\s,;]*$/.exec(text)?.index ?? text.length;
  return [text.slice(0, start), text.slice(start)];
}

const SUGGESTION_COUNT_MAX = 6;

/** Completions for the last name in the input. */
export function suggestionsFor(text: string, known: readonly string[]): string[] {
  const [before, typed] = splitLast(text);
  const searchText = typed.toLowerCase();
  if (searchText === '') return [];
  const named = new Set(parseRecipients(before).map((who) => who.toLowerCase()));
  const rank = (who: string) =>
    who
      .replace(/^group\//, '')
      .toLowerCase()
      .startsWith(searchText)
      ? 0
      : 1;
  return known
    .filter((who) => who.toLowerCase().includes(searchText) && !named.has(who.toLowerCase()))
    .sort((a, b) => rank(a) - rank(b) || a.localeCompare(b))
    .slice(0, SUGGESTION_COUNT_MAX);
}

/** Replaces the last name with a completion, ready for the next name. */
export function complete(text: string, who: string): string {
  return `${splitLast(text)[0]}${who}, `;
}
