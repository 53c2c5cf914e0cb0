import { expect, test } from 'vitest';
import type { NodeView } from '../../api/schema';
import { trafficBetween, trafficHistory, type Sample } from './traffic';

const sample = (time: number, nodes: Partial<NodeView>[]) => ({ time, overview: { nodes } }) as Sample;

test('traffic is measured since the last poll, for nodes that have not restarted', () => {
  const before = sample(1000, [
    { id: '1', received: 100, sent: 0 },
    { id: '2', received: 500, sent: 500 },
  ]);
  const now = sample(3000, [
    { id: '1', received: 300, sent: 0 },
    { id: '2', received: 10, sent: 600 },
    { id: '3', received: 10, sent: 10 },
  ]);
  expect([...trafficBetween(before, now)]).toEqual([['1', { received: 100, sent: 0 }]]);
  expect(trafficBetween(now, now).size).toBe(0);
});

test('the history skips the sample in which a node restarted', () => {
  const samples = [0, 10, 5, 25].map((sent, second) =>
    sample(second * 1000, [{ id: '1', received: 0, sent }]),
  );
  const history = trafficHistory(samples).get('1');
  expect(history?.map(({ sent }) => sent)).toEqual([10, 20]);
});
