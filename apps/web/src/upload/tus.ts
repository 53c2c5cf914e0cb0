import { apiBaseOf } from '../api/files';
import { startHeaders, TUS_VERSION } from './metadata';
import { PreviousVersion } from './previous';
import { post } from './post';
import type { Sending } from './queue';
import { growAfterSuccess, requestSizeMax, shrinkAfter } from './request-size';
import type { UploadTransport } from './resume';

function offsetIn(response: XMLHttpRequest): number {
  return Number(response.getResponseHeader('Upload-Offset'));
}

/** Returns the upload's current offset. */
export async function fetchOffset(address: string, signal?: AbortSignal): Promise<number> {
  return offsetIn(await post({ method: 'HEAD', address, headers: TUS_VERSION, ...(signal && { signal }) }));
}

/** Discards an upload on the server, which would otherwise expire after a week. */
export function discardUpload(address: string) {
  post({ method: 'DELETE', address, headers: TUS_VERSION }).catch(() => undefined);
}

/** A tus 1.0.0 client for one file. */
export function transportOf(
  sending: Sending,
  onSent: (bytes: number) => void,
  signal: AbortSignal,
): UploadTransport {
  const { file, to, isNew } = sending;
  /** Reusable data from the old version. Without it, everything is sent. */
  let previousPromise: Promise<PreviousVersion | undefined> | undefined;
  return {
    async begin() {
      const headers = startHeaders(file, to, sending);
      const response = await post({ method: 'POST', address: `${apiBaseOf(to)}/uploads`, headers, signal });
      return response.getResponseHeader('Location') ?? '';
    },
    fetchOffset: (address) => fetchOffset(address, signal),
    async send(address, offset) {
      previousPromise ??= isNew
        ? Promise.resolve(undefined)
        : PreviousVersion.compareWith(sending, offset, signal).catch(() => undefined);
      const previous = await previousPromise;
      const part = await previous?.next(offset);
      if (previous !== undefined && part?.old !== undefined) {
        const end = await previous.copy(address, part).catch(() => {
          previous.end();
          return fetchOffset(address, signal);
        });
        onSent(end);
        return end;
      }
      const headers = {
        ...TUS_VERSION,
        'Upload-Offset': String(offset),
        'Content-Type': 'application/offset+octet-stream',
      };
      const progress = (bytes: number) => onSent(offset + bytes);
      const body = file.slice(offset, Math.min(part?.end ?? file.size, offset + requestSizeMax([sending])));
      try {
        const response = await post({ method: 'PATCH', address, headers, body, onSent: progress, signal });
        growAfterSuccess(sending);
        return offsetIn(response);
      } catch (error) {
        // A proxy may have passed on a part before refusing the rest.
        if (!signal.aborted && shrinkAfter(error, body.size, [sending])) return fetchOffset(address, signal);
        throw error;
      }
    },
    pause: (time) => new Promise((done) => void setTimeout(done, time)),
  };
}
