import { toProblem } from '../api/problem';

/** The server side of a resumable upload. */
export interface UploadTransport {
  /** Starts an upload and returns its URL. */
  begin(): Promise<string>;
  /** Returns the upload's current offset. */
  fetchOffset(address: string): Promise<number>;
  /** Sends some or all bytes from an offset and returns the new offset. */
  send(address: string, offset: number): Promise<number>;
  pause(time: number): Promise<void>;
}

const PAUSE_MAX = 30_000;
/** Maximum number of attempts without progress: about 15 minutes. */
const TRIES_MAX = 35;

/** Uploads a file, resuming for as long as there is progress. `begun` is an earlier attempt's state. */
export async function sendResumable(
  transport: UploadTransport,
  size: number,
  signal: AbortSignal,
  begun: { address?: string | undefined },
): Promise<void> {
  let [offset, tries] = [0, 0];
  let isOffsetKnown = begun.address === undefined;
  for (;;) {
    try {
      begun.address ??= await transport.begin();
      const known = isOffsetKnown ? offset : await transport.fetchOffset(begun.address);
      if (known > offset) tries = 0;
      offset = known;
      isOffsetKnown = false;
      if (offset < size) {
        offset = await transport.send(begun.address, offset);
        tries = 0;
      }
      isOffsetKnown = true;
      if (offset >= size) return;
    } catch (error) {
      if (signal.aborted) throw error;
      const problem = toProblem(error);
      const isGone = problem.code === 'not_found' && begun.address !== undefined;
      // A conflict may come from another sender or our previous connection, so recheck the offset.
      const isTransient = problem.isTransient || problem.code === 'conflict' || isGone;
      if (!isTransient || tries >= TRIES_MAX) throw error;
      if (isGone) [begun.address, offset, isOffsetKnown] = [undefined, 0, true];
      await transport.pause(problem.retryAfter ?? Math.min(500 * 2 ** tries, PAUSE_MAX));
      tries += 1;
    }
  }
}
