import type { QueryClient } from '@tanstack/react-query';
import { fetchAccounts, fetchGroups, fetchMembers } from '../../api/administration';
import type { Access, Session } from '../../api/schema';
import { fetchMatches, HIT_COUNT_MAX } from '../../api/search';
import { fetchAccess, fetchShared } from '../../api/sharing';
import { HOME } from '../../places/place';
import { NO_TERMS } from '../../places/terms';
import type { Folder } from '../../state/folder';
import { keys } from '../../state/keys';
import { TaskLimiter } from '../../state/limiter';
import { matchRecipients, withRecipients, type Recipient } from './recipients';

/** Each access list and each group costs a request. */
const LIST_COUNT_MAX = 20;
const ACCOUNT_PAGE_COUNT_MAX = 5;

/**
 * The people and groups that match a text, best first. The API has no directory, so they come from what this
 * user may list. Anyone else can still be named exactly.
 */
export async function findRecipients(
  client: QueryClient,
  session: Session,
  text: string,
): Promise<Recipient[]> {
  const known = await client.query({
    queryKey: keys.directory,
    queryFn: () => gather(client, session),
    staleTime: 60_000,
  });
  const seen = client.getQueriesData<Access>({ queryKey: keys.allAccess });
  const recent = seen.flatMap(([, access]) => (access ? peopleOf(access) : []));
  return matchRecipients(withRecipients(known, recent), text);
}

async function gather(client: QueryClient, { is_admin }: Session): Promise<Recipient[]> {
  const [groups, others] = await Promise.all([
    fetchGroups().catch(() => []),
    is_admin ? listAccounts() : listPartners(client),
  ]);
  const names = groups.map(({ name }) => name);
  const members = is_admin ? [] : await listEach(names, fetchMembers);
  return withRecipients(others, [...names.map((name) => ({ who: `group/${name}` })), ...members]);
}

async function listAccounts(): Promise<Recipient[]> {
  const found: Recipient[] = [];
  let after: string | undefined;
  for (let count = 0; count < ACCOUNT_PAGE_COUNT_MAX; count++) {
    const { accounts, next } = await fetchAccounts(after);
    for (const { login, name, email, state } of accounts)
      if (state === 'active') found.push({ who: login, name, email });
    if (!next) break;
    after = next;
  }
  return found;
}

/** Those who share folders with the user, and those whom the user shares with. */
async function listPartners(client: QueryClient): Promise<Recipient[]> {
  const { signal } = new AbortController();
  const [received, matches] = await Promise.all([
    fetchShared().catch(() => []),
    fetchMatches({ ...NO_TERMS, kind: 'folder' }, HOME, HIT_COUNT_MAX, signal).catch(() => undefined),
  ]);
  const listed = client.getQueriesData<Folder>({ queryKey: keys.allFolders });
  const folders = [
    ...listed.flatMap(([, folder]) => folder?.entries ?? []),
    ...(matches?.hits.map(({ entry }) => entry) ?? []),
    ...received.filter(({ role }) => role === 'manager'),
  ];
  const shared = [...new Set(folders.flatMap(({ ns }) => ns ?? []))];
  const members = await listEach(shared, async (ns) => peopleOf(await fetchAccess(ns)));
  return [...received.map(({ owner }) => ({ who: owner })), ...members];
}

/** Joins several lists, without those that the user may not see. */
async function listEach(ids: string[], list: (id: string) => Promise<Recipient[]>): Promise<Recipient[]> {
  const [limiter, { signal }] = [new TaskLimiter(4), new AbortController()];
  const lists = ids
    .slice(0, LIST_COUNT_MAX)
    .map((id) => limiter.take(() => list(id), signal).catch(() => []));
  return (await Promise.all(lists)).flat();
}

function peopleOf({ owner, grants }: Access): Recipient[] {
  return [owner, ...grants.map(({ who }) => who)].map((who) => ({ who }));
}
