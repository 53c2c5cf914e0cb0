import type { Group, NamedPerson } from '../../api/schema';
import { foldForSearch } from '../../text/text';

/** A person or group that can be given access. */
export interface Recipient {
  /** `bob`, or `group/design`. */
  who: string;
  name?: string;
  /** Who invited them, while they have not confirmed their address. */
  invited_by?: string | null;
}

/** The state of the picker. */
export interface Picking {
  chosen: readonly Recipient[];
  /** Typed text that names nobody yet. */
  text: string;
}

export const NOBODY: Picking = { chosen: [], text: '' };

/** Usernames have no capitals or spaces, which tells them from people's names. */
const USERNAME = /^(group\/)?[a-z0-9][a-z0-9._@+-]*$/;

/** The username, group or email address that a text spells out; `undefined` for anything else. */
export function exactRecipient(text: string): string | undefined {
  const bare = (/^[^<>]*<([^<>\s]+)>$/.exec(text.trim())?.[1] ?? text.trim()).replace(/^mailto:/i, '');
  const who = bare.includes('@') ? bare.toLowerCase() : bare;
  return USERNAME.test(who) ? who : undefined;
}

/** Chooses the exact entries of a typed or pasted list. All others stay in the text. */
export function takeList({ chosen, text }: Picking): Picking {
  // `"Lee, Ann" <ann@example.org>`: a quoted name may have a comma.
  const parts = (text.match(/(?:"[^"]*"|[^,;\n\r])+/g) ?? []).map((part) => part.trim());
  const exact = parts.flatMap((part) => exactRecipient(part) ?? []).map((who) => ({ who }));
  const rest = parts.filter((part) => part !== '' && exactRecipient(part) === undefined);
  return { chosen: withRecipients(chosen, exact), text: rest.join(', ') };
}

/** Appends those who are not in the list yet. */
export function withRecipients(list: readonly Recipient[], more: readonly Recipient[]): Recipient[] {
  const all = new Map<string, Recipient>();
  for (const each of [...list, ...more]) if (!all.has(each.who)) all.set(each.who, each);
  return [...all.values()];
}

/** The people that the server found, then the groups with a word that starts with the text. An exact name is first. */
export function rankRecipients(
  people: readonly NamedPerson[],
  groups: readonly Pick<Group, 'name' | 'label'>[],
  text: string,
): Recipient[] {
  const typed = foldForSearch(text);
  const start = typed.replace(/^group\//, '');
  const isMatch = (name: string) => [name, ...name.split(/[-_.\s]/)].some((word) => word.startsWith(start));
  const all = [
    ...people.map(({ login, ...person }) => ({ who: login, ...person })),
    ...groups
      .filter(({ name, label }) => isMatch(name) || isMatch(foldForSearch(label)))
      .map(({ name, label }) => ({ who: `group/${name}`, name: label })),
  ];
  return all.toSorted((a, b) => Number(b.who === typed) - Number(a.who === typed));
}
