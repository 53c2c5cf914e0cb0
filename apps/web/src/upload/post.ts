import { offline, parseProblem, Problem } from '../api/problem';
import { t } from '../words/words';

interface Post {
  method: string;
  address: string;
  headers: Record<string, string>;
  body?: Blob;
  onSent?: (bytes: number) => void;
  signal?: AbortSignal;
}

/** Uploads with `XMLHttpRequest`, since `fetch` reports no upload progress. */
export function post({ method, address, headers, body, onSent, signal }: Post): Promise<XMLHttpRequest> {
  if (signal?.aborted) return Promise.reject(offline());
  return new Promise((done, fail) => {
    const request = new XMLHttpRequest();
    request.open(method, address);
    for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
    request.upload.onprogress = ({ loaded }) => onSent?.(loaded);
    request.onload = () => {
      if (request.status < 300) done(request);
      else void parseProblem(request.status, request.responseText).then(fail);
    };
    request.onerror = () => void diagnoseFailure(body).then(fail);
    request.onabort = () => fail(offline());
    signal?.addEventListener('abort', () => request.abort());
    request.send(body);
  });
}

/** Diagnoses a failed request. A file changed or deleted since it was picked looks like a network error. */
export async function diagnoseFailure(body?: Blob): Promise<Problem> {
  try {
    await body?.slice(0, 1).arrayBuffer();
    return offline();
  } catch {
    const detail = t('This file has changed or is missing. Choose it again.');
    return new Problem({ title: 'Unreadable', status: 0, code: 'unreadable', detail });
  }
}
