import { fetchEntry } from '../../../api/files';
import { Problem, toProblem } from '../../../api/problem';
import type { Entry } from '../../../api/schema';
import { fetchBytes, storeBytes, type Condition } from '../../../api/text';
import { nameOf, type Place } from '../../../places/place';
import type { Sending } from '../../../upload/queue';
import { requestSizeMax, shrinkAfter } from '../../../upload/request-size';
import { sendResumable } from '../../../upload/resume';
import { transportOf } from '../../../upload/tus';

/** Like `storeBytes`, but in pieces if a proxy refuses the whole. */
export async function saveBytes(
  place: Place,
  bytes: Uint8Array<ArrayBuffer>,
  mediaType: string,
  condition: Condition,
): Promise<Entry> {
  const sending: Sending = {
    file: new File([bytes], nameOf(place), { type: mediaType }),
    to: place,
    isNew: condition === 'new',
    ...(typeof condition === 'object' && { etag: condition.is.etag }),
    begun: {},
  };
  if (bytes.length <= requestSizeMax([sending])) {
    try {
      return await storeBytes(place, bytes, mediaType, condition);
    } catch (error) {
      shrinkAfter(error, bytes.length, [sending]);
      if (bytes.length <= requestSizeMax([sending])) throw toProblem(error);
    }
  }
  const { signal } = new AbortController();
  const transport = transportOf(sending, () => undefined, signal);
  // Without a connection this fails at once, whereas the upload would wait for one.
  sending.begun.address = await transport.begin();
  await sendResumable(transport, bytes.length, signal, sending.begun);
  return fetchSaved(place, bytes);
}

/** An upload does not name its version. Taking somebody's later one for it would overwrite that unasked. */
async function fetchSaved(place: Place, bytes: Uint8Array): Promise<Entry> {
  const entry = await fetchEntry(place);
  const stored = await fetchBytes(place, entry.version);
  if (stored.length === bytes.length && stored.every((byte, index) => byte === bytes[index])) return entry;
  throw new Problem({ title: 'Changed', status: 412, code: 'changed', detail: '' });
}
