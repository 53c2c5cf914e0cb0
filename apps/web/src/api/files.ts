import { KEPT_PARAMETER } from '../kept/copy';
import { isKept } from '../kept/items';
import type { Place } from '../places/place';
import { t } from '../words/words';
import { learnHolders } from './holders';
import { Problem, toProblem } from './problem';
import { API, callApi, withQuery } from './request';
import type {
  Change,
  Details,
  Emptied,
  Entry,
  FolderAnchor,
  Listing,
  MoveLosses,
  Outcome,
  PreparedFolder,
  TrashListing,
  Versions,
} from './schema';

/** Where a download comes from. */
export interface Source {
  address: string;
  form?: URLSearchParams | undefined;
}

const FIRST_ENTRY_COUNT = 100;
/** Maximum number of entries per response. */
const ENTRY_COUNT_MAX = 1000;
/** Maximum number of changes per request. */
const CHANGE_COUNT_MAX = 500;
/** Proxies reject longer URLs: by default, nginx takes a request line of 8 kB. */
const ADDRESS_SIZE_MAX = 4000;
/** Sync keeps conflict records here. They have their own screen. */
const SYNC_DIR = '.cloudsync';

/** The API prefix for a location. Shared links have their own. */
export function apiBaseOf(place: Place): string {
  return place.link === undefined ? API : `${API}/link/${encodeURIComponent(place.link)}`;
}

/** Fetches a page of a folder. The first is only one screenful, since the user is waiting. */
export async function fetchEntries(
  place: Place,
  after: string | undefined,
  signal: AbortSignal,
): Promise<Listing> {
  const limit = after === undefined ? FIRST_ENTRY_COUNT : ENTRY_COUNT_MAX;
  const page = await callApi('get', '/entries', {
    baseUrl: apiBaseOf(place),
    params: { query: { ns: place.ns, path: place.path, limit, after } },
    signal,
  });
  return withoutSyncRecords(page);
}

export function withoutSyncRecords(page: Listing): Listing {
  return { ...page, entries: page.entries.filter((entry) => !isSyncRecords(entry)) };
}

export function isSyncRecords(entry: Pick<Entry, 'name' | 'kind'>): boolean {
  return entry.name === SYNC_DIR && isFolder(entry);
}

export function fetchEntry(place: Place, signal?: AbortSignal): Promise<Details> {
  const { ns, path } = place;
  return callApi('get', '/entry', { baseUrl: apiBaseOf(place), params: { query: { ns, path } }, signal });
}

/** The most names that the server looks up in one request. */
export const LOOKUP_COUNT_MAX = 200;

/** The bytes at any depth in some subfolders of a folder; `null` for one that cannot be read. */
export async function fetchSizes(folder: Place, names: string[]): Promise<(number | null)[]> {
  const { ns, path } = folder;
  return (await callApi('post', '/sizes', { baseUrl: apiBaseOf(folder), body: { ns, path, names } })).sizes;
}

/** Which of a folder's entries would lose links or members in a move. */
export async function previewMove(
  folder: Place,
  names: readonly string[],
  target: Place,
): Promise<MoveLosses> {
  const losses: MoveLosses = { certain: [], unknown: [] };
  if (folder.link !== undefined) return losses;
  const places = { ns: folder.ns ?? 'home', path: folder.path, to_ns: target.ns ?? 'home', to: target.path };
  for (let start = 0; start < names.length; start += LOOKUP_COUNT_MAX) {
    const body = { ...places, names: names.slice(start, start + LOOKUP_COUNT_MAX) };
    const { certain, unknown } = await callApi('post', '/moves/preview', { body });
    losses.certain.push(...certain);
    losses.unknown.push(...unknown);
  }
  return losses;
}

/** Applies changes in the namespace of `place`. Each succeeds or fails independently. */
export async function makeChanges(place: Place, changes: readonly Change[]): Promise<Outcome[]> {
  const results: Outcome[] = [];
  for (let start = 0; start < changes.length; start += CHANGE_COUNT_MAX) {
    const done = await callApi('post', '/changes', {
      baseUrl: apiBaseOf(place),
      params: { header: { 'Idempotency-Key': randomKey() } },
      body: { ns: place.ns, mode: 'each', changes: changes.slice(start, start + CHANGE_COUNT_MAX) },
    });
    results.push(...done.results);
  }
  await learnHolders(results.map(({ problem }) => problem));
  return results;
}

/** Like `makeChanges`, but a request that fails is a problem of its changes and the later ones, not of those before. */
export async function tryChanges(place: Place, changes: readonly Change[]): Promise<(Outcome | Problem)[]> {
  const results: (Outcome | Problem)[] = [];
  try {
    for (let start = 0; start < changes.length; start += CHANGE_COUNT_MAX) {
      const outcomes = await makeChanges(place, changes.slice(start, start + CHANGE_COUNT_MAX));
      results.push(...outcomes.map((outcome) => (outcome.problem ? new Problem(outcome.problem) : outcome)));
    }
  } catch (error) {
    return changes.map((_, index) => results[index] ?? toProblem(error));
  }
  return results;
}

/** Creates the missing ones of some folders below `top`, and returns each one's anchor or error. */
export async function prepareFolders(
  top: Place,
  paths: readonly string[][],
): Promise<(FolderAnchor | Problem)[]> {
  const results: PreparedFolder[] = [];
  for (let start = 0; start < paths.length; start += CHANGE_COUNT_MAX) {
    const folders = paths.slice(start, start + CHANGE_COUNT_MAX).map((names) => `/${names.join('/')}`);
    const body = { ns: top.ns, path: top.path, folders };
    results.push(...(await callApi('post', '/folders', { baseUrl: apiBaseOf(top), body })).results);
  }
  await learnHolders(results.map(({ problem }) => problem));
  return results.map(({ folder, problem }) =>
    problem ? new Problem(problem) : (folder ?? toProblem(t('The server returned an empty response.'))),
  );
}

/** Applies one change; throws if it is rejected. */
export async function makeChange(place: Place, change: Change): Promise<Outcome> {
  const [outcome] = await makeChanges(place, [change]);
  if (outcome?.ok) return outcome;
  if (outcome?.problem) throw new Problem(outcome.problem);
  throw toProblem(t('The server returned an empty response.'));
}

/** `crypto.randomUUID` is unavailable outside secure contexts. */
function randomKey(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) =>
    byte.toString(16).padStart(2, '0'),
  ).join('');
}

/** The URL of a file's content. `isDownload` forces the browser to save it, as `name` if given. */
export function contentAddress(place: Place, isDownload: boolean, version?: number, name?: string): string {
  const query = { ns: place.ns, path: place.path, version, name, download: isDownload ? '1' : undefined };
  return withQuery(`${apiBaseOf(place)}/content`, { ...query, ...(!isDownload && keptMark(place)) });
}

/** The query parameter that lets a request fall back on an offline copy. */
export function keptMark(place: Place): Record<string, string> {
  return isKept(place) ? { [KEPT_PARAMETER]: '1' } : {};
}

/** The upload URL of a file. */
export function uploadAddress(place: Place, modified: number): string {
  return withQuery(`${apiBaseOf(place)}/content`, { ns: place.ns, path: place.path, modified });
}

/** The request for a ZIP archive of these paths: a URL, and a form to post if the selection does not fit in it. */
export function zipRequest(place: Place, paths: readonly string[], name: string): Source {
  const base = `${apiBaseOf(place)}/zip`;
  const address = withQuery(base, { ns: place.ns, path: paths, name: `${name}.zip` });
  if (address.length <= ADDRESS_SIZE_MAX) return { address };
  return { address: base, form: new URLSearchParams(address.slice(base.length)) };
}

export function emptyTrash(place: Place): Promise<Emptied> {
  const { ns, path } = place;
  return callApi('delete', '/trash', { params: { query: { ns, path } } });
}

export function fetchVersions(place: Place, before?: number): Promise<Versions> {
  const { ns, path } = place;
  return callApi('get', '/versions', { baseUrl: apiBaseOf(place), params: { query: { ns, path, before } } });
}

export function fetchTrash(place: Place, before?: number): Promise<TrashListing> {
  const { ns, path } = place;
  return callApi('get', '/trash', { baseUrl: apiBaseOf(place), params: { query: { ns, path, before } } });
}

export function isFolder(entry: Pick<Entry, 'kind'>): boolean {
  return entry.kind === 'dir';
}
