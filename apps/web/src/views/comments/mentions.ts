const MENTION_COUNT_MAX = 50;

/** The logins after an `@`. A full stop at the end belongs to the sentence. */
export function mentionsIn(text: string): string[] {
  const found = text.match(/(?<=(?:^|[\s(])@)[a-z0-9](?:[\w.@+-]*[\w+-])?/g) ?? [];
  return [...new Set(found)].slice(0, MENTION_COUNT_MAX);
}

/** The start of a name that is being typed after an `@` at the end of `text`. */
export function typedMention(text: string): string | undefined {
  return /(?:^|[\s(])@(\S*)$/.exec(text)?.[1];
}
