/** Waits for the work that a node does after a file was stored. */
import { vi } from 'vitest';
import type { JobReport, Matches } from '../../src/api/schema';
import type { Api } from './api';

const WAITING = { timeout: 60_000, interval: 100 };

/** Waits until a search has this many hits. */
export async function waitForHits(api: Api, q: string, count: number) {
  await vi.waitUntil(
    async () => (await api.get<Matches>('/search', { q, limit: 1000 })).hits.length === count,
    WAITING,
  );
}

export async function countFailedFiles(admin: Api): Promise<number[]> {
  return (await admin.get<JobReport>('/cluster/jobs')).nodes.map(({ failed }) => failed);
}

/** Waits until the node has failed to read this many files. */
export async function waitForFailedFiles(admin: Api, count: number) {
  await vi.waitUntil(async () => (await countFailedFiles(admin))[0] === count, WAITING);
}
