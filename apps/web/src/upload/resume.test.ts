import { expect, test } from 'vitest';
import { offline, Problem } from '../api/problem';
import { sendResumable, type UploadTransport } from './resume';

/** A fake server for a ten-byte upload. Each step is the number of bytes received before the next event. */
class Server implements UploadTransport {
  calls: string[] = [];
  offset = 0;

  constructor(readonly steps: (number | Problem['code'])[]) {}

  #next(): number {
    const step = this.steps.shift() ?? 10;
    if (typeof step === 'number') return step;
    throw new Problem({ title: '', status: 0, code: step, detail: '' });
  }

  begin() {
    this.calls.push('begin');
    this.offset = 0;
    return Promise.resolve('/a');
  }

  fetchOffset() {
    this.calls.push(`offset ${this.offset}`);
    return Promise.resolve(this.offset);
  }

  async send(_: string, offset: number) {
    this.calls.push(`send ${offset}`);
    await Promise.resolve();
    expect(offset).toBe(this.offset);
    const count = this.#next();
    this.offset = Math.min(10, offset + count);
    if (this.offset < 10) throw offline();
    return this.offset;
  }

  pause() {
    return Promise.resolve();
  }
}

const send = (server: Server, begun = {}, signal = new AbortController().signal) =>
  sendResumable(server, 10, signal, begun);

test('an upload resumes where it was interrupted', async () => {
  const server = new Server([3, 0, 4]);
  await send(server);
  expect(server.calls).toEqual([
    'begin',
    'send 0',
    'offset 3',
    'send 3',
    'offset 3',
    'send 3',
    'offset 7',
    'send 7',
  ]);
});

test('an upload that the server has forgotten restarts', async () => {
  const server = new Server([3, 'not_found', 10]);
  await send(server);
  expect(server.calls).toEqual(['begin', 'send 0', 'offset 3', 'send 3', 'begin', 'send 0']);
});

test('an upload fails on a rejection, or after many attempts without progress', async () => {
  await expect(send(new Server(['no_room']))).rejects.toThrow(Problem);
  const server = new Server(Array<number>(100).fill(0));
  await expect(send(server)).rejects.toThrow(Problem);
  expect(server.steps.length).toBeGreaterThan(50);
});

test('a later attempt continues an earlier one', async () => {
  const [server, begun] = [new Server([4, 'no_room', 10]), {}];
  await expect(send(server, begun)).rejects.toThrow(Problem);
  await send(server, begun);
  expect(server.calls.slice(-2)).toEqual(['offset 4', 'send 4']);
});

test('a stopped upload ends at once and resumes from there', async () => {
  const [server, control, begun] = [new Server([3]), new AbortController(), {}];
  control.abort();
  await expect(send(server, begun, control.signal)).rejects.toThrow(Problem);
  await send(server, begun);
  expect(server.calls).toEqual(['begin', 'send 0', 'offset 3', 'send 3']);
});
