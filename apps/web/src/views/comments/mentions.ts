const MENTION_COUNT_MAX = 50;

/** A login after an `@`. A full stop at the end belongs to the sentence. */
const MENTION = /(?<=^|[\s(])(@[a-z0-9](?:[\w.@+-]*[\w+-])?)/i;

/** Splits a text into runs, of which those with a login mention somebody. */
export function splitAtMentions(text: string): { text: string; login?: string }[] {
  return text
    .split(MENTION)
    .map((run, index) =>
      index % 2 === 0 ? { text: run } : { text: run, login: run.slice(1).toLowerCase() },
    );
}

export function mentionsIn(text: string): string[] {
  const found = splitAtMentions(text).flatMap(({ login }) => login ?? []);
  return [...new Set(found)].slice(0, MENTION_COUNT_MAX);
}

/** The start of a name, of up to two words, that is being typed after an `@` at the end of `text`. */
export function typedMention(text: string): string | undefined {
  return /(?:^|[\s(])@((?:\S+ [^\s@])?\S*)$/.exec(text)?.[1];
}
