import { expect, test } from 'vitest';
import { TaskLimiter } from './limiter';

test('tasks wait for a free slot, and cancelled ones never start', async () => {
  const limiter = new TaskLimiter(1);
  const started: string[] = [];
  const take = (name: string, signal: AbortSignal, work: Promise<unknown> = Promise.resolve()) =>
    limiter.take(() => {
      started.push(name);
      return work;
    }, signal);
  let fail: (error: Error) => void = () => undefined;
  const [kept, dropped] = [new AbortController(), new AbortController()];
  const all = Promise.allSettled([
    take('slow', kept.signal, new Promise((_, reject) => (fail = reject))),
    take('scrolled away', dropped.signal),
    take('seen', kept.signal),
  ]);
  expect(started).toEqual(['slow']);
  dropped.abort();
  fail(new Error('no thumbnail'));
  expect((await all).map(({ status }) => status)).toEqual(['rejected', 'rejected', 'fulfilled']);
  await take('later', kept.signal);
  expect(started).toEqual(['slow', 'seen', 'later']);
});
