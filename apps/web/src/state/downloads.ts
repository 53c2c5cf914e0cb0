/** Downloads. A browser reports a refused download without a reason, or not at all, so the page asks first. */
import { EXPORT_ADDRESS } from '../api/account';
import { contentAddress, fetchEntry, zipRequest, type Source } from '../api/files';
import { Problem } from '../api/problem';
import { REASONS } from '../api/refusal';
import { send, withQuery } from '../api/request';
import type { Entry } from '../api/schema';
import { fetchLinkTarget } from '../api/sharing';
import { isKept } from '../kept/items';
import { childOf, HOME, type Place } from '../places/place';
import { quoted } from '../text/text';
import { t } from '../words/words';
import { notify, notifyProblem } from './notices';

/** The installed app on an iPhone has to hold a download in memory. */
const SHARED_SIZE_MAX = 500_000_000;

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
  if (needsShareSheet()) {
    const files = [new File([blob], name, { type: blob.type })];
    // The sheet opens only after a fresh tap. Closing it rejects the promise.
    const run = () => navigator.share({ files }).catch(() => undefined);
    notify(t('{name} is ready.', { name: quoted(name) }), { label: t('Save'), run });
    return;
  }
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
    if ((await fetchLinkTarget(place.link)).downloads_left === 0) throw new Error(t(REASONS.link_used_up));
    await fetchEntry(place);
  }
  if (needsShareSheet()) await saveResponse(await send(requestOf(source, {})));
  else start(source);
}

/** In the installed app on an iPhone, a download link opens a preview that has no way back. */
function needsShareSheet(): boolean {
  return 'standalone' in navigator && navigator.standalone === true && navigator.maxTouchPoints > 0;
}

async function saveResponse({ headers, body }: Response) {
  const name = /filename\*=UTF-8''([^;]+)/.exec(headers.get('Content-Disposition') ?? '')?.[1];
  let size = 0;
  const isTooLarge = () => Math.max(size, Number(headers.get('Content-Length'))) > SHARED_SIZE_MAX;
  const bounded = new TransformStream<Uint8Array, Uint8Array>({
    transform(bytes, next) {
      size += bytes.length;
      if (isTooLarge()) next.terminate();
      else next.enqueue(bytes);
    },
  });
  const blob = await new Response(body?.pipeThrough(bounded)).blob();
  if (isTooLarge()) throw new Error(t('This is too large for the installed app. Download it in Safari.'));
  saveBlob(decodeURIComponent(name ?? 'download'), blob);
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
