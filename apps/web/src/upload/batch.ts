import { apiBaseOf } from '../api/files';
import { learnHolders } from '../api/holders';
import { Problem, toProblem } from '../api/problem';
import type { StoredFiles } from '../api/schema';
import { post, diagnoseFailure } from './post';
import type { Sending } from './queue';

/** Uploads small files in a single request: a header line, then their content. */
export async function sendBatch(
  files: readonly Sending[],
  onSent: (bytes: number) => void,
  signal: AbortSignal,
): Promise<(Problem | undefined)[]> {
  const [first] = files;
  if (first === undefined) return [];
  const manifest = files.map(
    ({ file: { size, lastModified: modified, type }, to: { ns, path }, isNew, etag }) => {
      return { ns, path, size, modified, type, replace: !isNew, etag };
    },
  );
  const line = new TextEncoder().encode(`${JSON.stringify({ files: manifest })}\n`);
  try {
    const response = await post({
      method: 'POST',
      address: `${apiBaseOf(first.to)}/content/batch`,
      headers: { 'Content-Type': 'application/octet-stream' },
      body: new Blob([line, ...files.map(({ file }) => file)]),
      onSent: (bytes) => onSent(Math.max(0, bytes - line.length)),
      signal,
    });
    const { results } = JSON.parse(response.responseText) as StoredFiles;
    await learnHolders(results.map(({ problem }) => problem));
    return results.map(({ problem }) => problem && new Problem(problem));
  } catch (error) {
    // An unreadable file would block the rest of the batch forever.
    if (signal.aborted || toProblem(error).code !== 'offline') throw error;
    return Promise.all(files.map(({ file }) => diagnoseFailure(file)));
  }
}
