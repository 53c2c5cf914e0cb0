import { fetchEntry, prepareFolders, uploadAddress } from '../api/files';
import { fetchVersion } from '../api/history';
import { fetchItem, placeOf } from '../api/items';
import { Problem, toProblem } from '../api/problem';
import type { FolderAnchor } from '../api/schema';
import { post } from './post';
import type { Sending } from './queue';
import { requestSizeMax, shrinkAfter } from './request-size';
import { sendResumable } from './resume';
import { sendBatch } from './batch';
import { transportOf } from './tus';

/** Larger files use resumable uploads; smaller ones are simply resent. */
const SINGLE_REQUEST_SIZE_MAX = 8 * 1024 * 1024;

/** Uploads files, batching several, and returns each one's error, if any. */
export async function sendFiles(
  files: readonly Sending[],
  onSent: (bytes: number) => void,
  signal: AbortSignal,
): Promise<(Problem | undefined)[]> {
  const [first, ...others] = files;
  const wasSent = first?.begun.isSent ?? false;
  for (const { begun } of files) begun.isSent = true;
  if (first === undefined || others.length > 0) return sendSmall(files, onSent, signal);
  if (wasSent && (await isAlreadyStored(first, signal))) return [undefined];
  return [await sendOne(first, onSent, signal).then(() => undefined, toProblem)];
}

/** Sends a batch, in halves if it is too large for a proxy. */
async function sendSmall(
  files: readonly Sending[],
  onSent: (bytes: number) => void,
  signal: AbortSignal,
): Promise<(Problem | undefined)[]> {
  const size = sizeOf(files);
  if (size <= requestSizeMax(files) && files.every(({ begun }) => begun.address === undefined)) {
    const problems = await sendBatch(files, onSent, signal).catch((error: unknown) =>
      files.map(() => toProblem(error)),
    );
    if (signal.aborted || problems[0] === undefined || !shrinkAfter(problems[0], size, files))
      return problems;
  }
  const [only] = files;
  if (only !== undefined && files.length === 1)
    return [await sendOne(only, onSent, signal).then(() => undefined, toProblem)];
  const [left, right] = [files.slice(0, files.length >> 1), files.slice(files.length >> 1)];
  const problems = await sendSmall(left, onSent, signal);
  return [...problems, ...(await sendSmall(right, (bytes) => onSent(sizeOf(left) + bytes), signal))];
}

function sizeOf(files: readonly Sending[]): number {
  return files.reduce((sum, { file }) => sum + file.size, 0);
}

async function sendOne(sending: Sending, onSent: (bytes: number) => void, signal: AbortSignal) {
  const { file, to, isNew, etag, begun } = sending;
  const isSmall = file.size <= Math.min(SINGLE_REQUEST_SIZE_MAX, requestSizeMax([sending]));
  if (isSmall && begun.address === undefined) {
    const headers = {
      'Content-Type': file.type || 'application/octet-stream',
      ...(isNew && { 'If-None-Match': '*' }),
      ...(etag !== undefined && { 'If-Match': `"${etag}"` }),
    };
    const address = uploadAddress(to, file.lastModified);
    try {
      await post({ method: 'PUT', address, headers, body: file, onSent, signal });
      return;
    } catch (error) {
      if (signal.aborted || !shrinkAfter(error, file.size, [sending])) throw error;
    }
  }
  await sendResumable(transportOf(sending, onSent, signal), file.size, signal, begun);
}

/**
 * Whether an earlier attempt succeeded and only its response was lost. For batches and resumable uploads, the
 * server detects this.
 */
async function isAlreadyStored({ file, to }: Sending, signal: AbortSignal): Promise<boolean> {
  if (file.size > SINGLE_REQUEST_SIZE_MAX) return false;
  try {
    const { size, version } = await fetchEntry(to, signal);
    if (size !== file.size) return false;
    const stored = new Uint8Array(await fetchVersion(to, version, signal));
    return new Uint8Array(await file.arrayBuffer()).every((byte, index) => byte === stored[index]);
  } catch {
    return false;
  }
}

/** Where a folder is now, also after a move to another owner, under the access that the user has now. */
export async function findAgain(id: string): Promise<FolderAnchor> {
  const [found] = await prepareFolders(placeOf(await fetchItem(id)), [[]]);
  if (found === undefined || found instanceof Problem) throw toProblem(found);
  return found;
}
