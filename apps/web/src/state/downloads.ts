/** Downloads. A browser reports a refused download without a reason, or not at all, so the page asks first. */
import { contentAddress, fetchEntry, zipRequest, type Source } from '../api/files';
import { offline, Problem } from '../api/problem';
import { send } from '../api/request';
import type { Entry } from '../api/schema';
import { childOf, type Place } from '../places/place';
import { quoted } from '../text/text';
import { t } from '../words/words';
import { notify, notifyProblem } from './notices';

/**
 * Through a link, a trial request would count as a download. So the page fetches the content itself, up to a
 * size that fits in memory and needs no progress bar.
 */
const FETCHED_SIZE_MAX = 32_000_000;
const SILENT_SIZE_MAX = 1_000_000;
/** Each selected folder takes a request to measure. */
const MEASURED_COUNT_MAX = 20;

/** `name` is the name to save the file under. */
export function downloadFile(file: Place, name: string, version?: number): Promise<void> {
  const address = contentAddress(file, true, version, name);
  return deliver(file, { address }, name, () => measure(file)).catch(notifyProblem);
}

/** Downloads entries of a folder as one archive, or else the whole folder. */
export async function downloadArchive(folder: Place, name: string, entries?: readonly Entry[]) {
  const placesOf = (some: readonly Entry[]) => some.map((entry) => childOf(folder, entry.name));
  const findSize = async () => {
    const folders = entries ? placesOf(entries.filter(({ kind }) => kind === 'dir')) : [folder];
    if (folders.length > MEASURED_COUNT_MAX) return Infinity;
    const sizes = [...(await Promise.all(folders.map(measure))), ...(entries ?? []).map(({ size }) => size)];
    return sizes.reduce((sum, size) => sum + size, 0);
  };
  try {
    const paths = (entries ? placesOf(entries) : [folder]).map(({ path }) => path);
    await deliver(folder, zipRequest(folder, paths, name), `${name}.zip`, findSize);
  } catch (error) {
    notifyProblem(error);
  }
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

async function deliver(place: Place, source: Source, name: string, findSize: () => Promise<number>) {
  if (place.link === undefined) {
    await checkContent(source.address, source.form);
    start(source);
    return;
  }
  const size = await findSize();
  if (size > FETCHED_SIZE_MAX) {
    start(source);
    return;
  }
  const response = await send(requestOf(source));
  if (size > SILENT_SIZE_MAX) notify(t('Downloading {name}…', { name: quoted(name) }));
  const blob = await response.blob().catch(() => {
    throw offline();
  });
  saveBlob(name, blob);
}

async function measure(place: Place): Promise<number> {
  const { size, bytes } = await fetchEntry(place);
  return bytes ?? size;
}

function requestOf({ address, form }: Source, headers: HeadersInit = {}): Request {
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
