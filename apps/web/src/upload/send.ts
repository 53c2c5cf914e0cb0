import { fetchEntry, uploadAddress, makeChanges } from '../api/files';
import { fetchVersion } from '../api/history';
import { Problem, toProblem } from '../api/problem';
import { childOf, type Place } from '../places/place';
import { post } from './post';
import type { Sending } from './queue';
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
  if (first === undefined || others.length > 0) return sendBatch(files, onSent, signal);
  if (wasSent && (await isAlreadyStored(first, signal))) return [undefined];
  return [await sendOne(first, onSent, signal).then(() => undefined, toProblem)];
}

async function sendOne(sending: Sending, onSent: (bytes: number) => void, signal: AbortSignal) {
  const { file, to, isNew, begun } = sending;
  if (file.size > SINGLE_REQUEST_SIZE_MAX)
    return sendResumable(transportOf(sending, onSent, signal), file.size, signal, begun);
  const headers = {
    'Content-Type': file.type || 'application/octet-stream',
    ...(isNew && { 'If-None-Match': '*' }),
  };
  const address = uploadAddress(to, file.lastModified);
  await post({ method: 'PUT', address, headers, body: file, onSent, signal });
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

export async function createFolders(folder: Place, paths: string[][]): Promise<(Problem | undefined)[]> {
  const changes = paths.map((names) => ({
    op: 'mkdir' as const,
    path: childOf(folder, ...names).path,
    parents: true,
  }));
  const outcomes = await makeChanges(folder, changes);
  return outcomes.map(({ problem }) => problem && new Problem(problem));
}
