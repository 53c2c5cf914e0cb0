/** Downloads. A browser reports a refused download without a reason, or not at all, so the page asks first. */
import { EXPORT_ADDRESS } from '../api/account';
import { contentAddress, fetchEntry, zipRequest, type Source } from '../api/files';
import { Problem } from '../api/problem';
import { USED_UP } from '../api/refusal';
import { send, withQuery } from '../api/request';
import type { Entry } from '../api/schema';
import { fetchLinkTarget } from '../api/sharing';
import { isKept } from '../kept/items';
import { childOf, HOME, type Place } from '../places/place';
import { t } from '../words/words';
import { notifyProblem } from './notices';

/** `name` is the name to save the file under. */
export function downloadFile(file: Place, name: string, version?: number): Promise<void> {
  // The service worker chooses between the server and the copy.
  const saveKept = async () =>
    saveBlob(name, await (await send(new Request(contentAddress(file, false, version)))).blob());
  const source = { address: contentAddress(file, true, version, name) };
  return (isKept(file) ? saveKept() : deliver(file, source)).catch(notifyProblem);
}

/** Downloads entries of a folder as one archive, or else the whole folder. */
export function downloadArchive(folder: Place, name: string, entries?: readonly Entry[]): Promise<void> {
  const paths = entries?.map((entry) => childOf(folder, entry.name).path) ?? [folder.path];
  return deliver(folder, zipRequest(folder, paths, name)).catch(notifyProblem);
}

/** All the user's data, or for an administrator that of another `user`. */
export function downloadExport(user?: string): Promise<void> {
  return deliver(HOME, { address: withQuery(EXPORT_ADDRESS, { user }) }).catch(notifyProblem);
}

/** Throws the reason why the server refuses to send this content, if it does. */
export async function checkContent(address: string, form?: URLSearchParams): Promise<void> {
  try {
    // A range that skips the first byte continues a link's download instead of counting another.
    const response = await send(requestOf({ address, form }, { Range: 'bytes=1-1' }));
    await response.body?.cancel();
  } catch (error) {
    const isTooShort = error instanceof Problem && error.status === 416;
    if (!isTooShort) throw error;
  }
}

export function saveBlob(name: string, blob: Blob) {
  const address = URL.createObjectURL(blob);
  save(address, name);
  // Browsers read the URL asynchronously, after the click.
  setTimeout(() => URL.revokeObjectURL(address), 60_000);
}

async function deliver(place: Place, source: Source) {
  if (place.link === undefined) {
    await checkContent(source.address, source.form);
  } else {
    // A trial request would count as a download.
    if ((await fetchLinkTarget(place.link)).downloads_left === 0) throw new Error(t(USED_UP));
    await fetchEntry(place);
  }
  start(source);
}

function requestOf({ address, form }: Source, headers: HeadersInit): Request {
  return new Request(address, { headers, cache: 'no-store', ...(form && { method: 'POST', body: form }) });
}

/** Leaves a download to the browser. */
function start({ address, form }: Source) {
  if (form === undefined) {
    save(address);
    return;
  }
  const element = Object.assign(document.createElement('form'), {
    method: 'post',
    action: address,
    hidden: true,
  });
  for (const [name, value] of form) {
    element.append(Object.assign(document.createElement('input'), { type: 'hidden', name, value }));
  }
  document.body.append(element);
  element.submit();
  element.remove();
}

function save(address: string, name = '') {
  const link = document.createElement('a');
  link.href = address;
  link.download = name;
  link.click();
}
