import { apiBaseOf } from '../api/files';
import { callApi } from '../api/request';
import type { Piece, PiecePage } from '../api/schema';
import type { Part } from './compare';
import type { CompareRequest } from './compare.worker';
import type { Sending } from './queue';

/** Maximum bytes copied per request, so that progress stays visible. */
const COPY_SIZE_MAX = 64 * 1024 * 1024;

/** Reuses data from the version that an upload replaces. */
export class PreviousVersion {
  readonly #version: number;
  readonly #size: number;
  readonly #worker: Worker;
  readonly #signal: AbortSignal;
  /** The ranges compared so far, in order. */
  #parts: Part[] = [];
  #hasFailed = false;
  #wake: (() => void) | undefined;

  private constructor(request: CompareRequest, version: number, signal: AbortSignal) {
    this.#version = version;
    this.#size = request.file.size;
    this.#signal = signal;
    this.#worker = new Worker(new URL('./compare.worker.ts', import.meta.url), { type: 'module' });
    this.#worker.onmessage = ({ data }: MessageEvent<Part>) => {
      this.#parts.push(data);
      this.#wake?.();
    };
    this.#worker.onerror = () => this.end();
    signal.addEventListener('abort', () => this.end());
    this.#worker.postMessage(request);
  }

  /** Starts comparing a file with the existing version from `start`. */
  static async compareWith(
    { file, to }: Sending,
    start: number,
    signal: AbortSignal,
  ): Promise<PreviousVersion> {
    const pieces: Piece[] = [];
    for (let next: number | undefined = 0; ;) {
      const page: PiecePage = await callApi('get', '/content/pieces', {
        baseUrl: apiBaseOf(to),
        params: { query: { ns: to.ns, path: to.path, start: next } },
        signal,
      });
      pieces.push(...page.pieces);
      next = page.next;
      if (next === undefined) return new PreviousVersion({ file, pieces, start }, page.version, signal);
    }
  }

  /** Stops comparing; the rest is uploaded. */
  end() {
    this.#worker.terminate();
    this.#hasFailed = true;
    this.#wake?.();
  }

  /** The range to copy or upload at `offset`. Waits until the comparison has reached it. */
  async next(offset: number): Promise<Part> {
    for (;;) {
      if (this.#hasFailed) return { start: offset, end: this.#size };
      this.#parts = this.#parts.filter(({ end }) => end > offset);
      const [first, ...others] = this.#parts;
      if (first !== undefined) {
        const { start, end, old } = first;
        const part: Part = { start: offset, end, ...(old !== undefined && { old: old + offset - start }) };
        for (const other of others) {
          const size = part.end - part.start;
          const isContiguous =
            part.old === undefined ? other.old === undefined : other.old === part.old + size;
          if (!isContiguous || (part.old !== undefined && size >= COPY_SIZE_MAX)) break;
          part.end = other.end;
        }
        return part;
      }
      await new Promise<void>((wake) => (this.#wake = wake));
    }
  }

  /** Appends a range of the old version to the upload and returns the new offset. */
  async copy(address: string, { start: offset, end, old = 0 }: Part): Promise<number> {
    const [baseUrl, id = ''] = address.split('/uploads/');
    const progress = await callApi('post', '/uploads/{id}/copy', {
      baseUrl,
      params: { path: { id } },
      body: { offset, version: this.#version, start: old, end: old + end - offset },
      signal: this.#signal,
    });
    return progress.offset;
  }
}
