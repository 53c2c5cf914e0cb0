import { expect, onTestFinished, test } from 'vitest';
import * as Y from 'yjs';
import { Generation } from './Generation';
import { decodeMessage, encodeMessage, type Message } from './messages';

/** A generation that has received `Hello`, the document that this came from, and what it sends from now on. */
function begin() {
  const origin = new Y.Doc();
  origin.getText('content').insert(0, 'Hello');
  const generation = create();
  const sent: Message[] = [];
  const connect = () => generation.connect((message) => sent.push(message));
  connect();
  generation.receive({ type: 'step2', bytes: Y.encodeStateAsUpdate(origin) });
  sent.length = 0;
  const take = () => sent.splice(0).map((each) => ('count' in each ? each.count : each.type));
  return { origin, generation, replica: generation.replica, connect, sent, take };
}

function create() {
  const generation = new Generation(() => undefined);
  onTestFinished(() => generation.awareness.destroy());
  return generation;
}

test('an acknowledgement covers only the edits before it', () => {
  const { generation, replica, take } = begin();
  replica.text.insert(5, ' you');
  replica.text.delete(0, 1);
  expect(take()).toEqual(['update', 1, 'update', 2]);
  for (const count of [1, 1, 0]) {
    generation.receive({ type: 'acknowledgement', count });
    expect([replica.hasUnsent, replica.base]).toEqual([true, 'Hello you']);
  }
  generation.receive({ type: 'acknowledgement', count: 2 });
  expect([replica.hasUnsent, replica.unsentSize, replica.base]).toEqual([false, 0, 'ello you']);
});

test('a new connection asks for no acknowledgement before it has carried the earlier edits', () => {
  const { origin, generation, replica, connect, sent, take } = begin();
  generation.disconnect();
  replica.text.delete(0, 1);
  connect();
  replica.text.insert(4, '!');
  expect(take()).toEqual(['stamp', 'step1', 'query']);
  generation.receive({ type: 'step1', bytes: Y.encodeStateVector(origin) });
  for (const message of sent) if ('bytes' in message) Y.applyUpdate(origin, message.bytes);
  expect(take()).toEqual(['step2', 2]);
  expect(origin.getText('content').toJSON()).toBe('ello!');
});

test('the base is the text that the unacknowledged edits were made on', () => {
  const { origin, generation, replica } = begin();
  replica.text.insert(5, ' you');
  origin.getText('content').insert(0, 'Oh. ');
  generation.receive({ type: 'update', bytes: Y.encodeStateAsUpdate(origin) });
  expect([replica.base, replica.text.toJSON()]).toEqual(['Hello', 'Oh. Hello you']);
  generation.receive({ type: 'acknowledgement', count: 1 });
  expect([replica.hasUnsent, replica.base]).toEqual([false, 'Oh. Hello you']);
});

test('typing names the state that it was made on', () => {
  const { generation, replica, sent, take } = begin();
  generation.receive({ type: 'stamp', stamp: '7' });
  replica.text.insert(5, '!');
  replica.text.insert(6, '!');
  expect(sent[0]).toEqual({ type: 'stamp', stamp: '7' });
  expect(take()).toEqual(['stamp', 'update', 1, 'update', 2]);
});

test('after a stall the server is shown what was typed, and not what it was spliced with', () => {
  const { origin, generation, replica, connect, sent } = begin();
  const replace = (text: Y.Text, by: string) => {
    text.delete(0, 5);
    text.insert(0, by);
  };
  replace(replica.text, '250');
  replace(origin.getText('content'), '900');
  generation.receive({ type: 'update', bytes: Y.encodeStateAsUpdate(origin) });
  generation.disconnect();
  connect();
  sent.length = 0;
  generation.receive({ type: 'step1', bytes: Y.encodeStateVector(new Y.Doc()) });
  const shown = new Y.Doc();
  for (const message of sent) if ('bytes' in message) Y.applyUpdate(shown, message.bytes);
  expect(shown.getText('content').toJSON()).toBe('250');
  const { replica: next } = create();
  next.restore(replica.snapshot());
  expect([next.base, next.text.toJSON()]).toEqual(['Hello', '250']);
});

test('an edit to what has arrived since brings that along', () => {
  const { origin, generation, replica } = begin();
  replica.text.insert(5, '!');
  origin.getText('content').insert(0, 'Oh. ');
  generation.receive({ type: 'update', bytes: Y.encodeStateAsUpdate(origin) });
  replica.text.delete(2, 1);
  expect(replica.unmixed().getText('content').toJSON()).toBe('Oh Hello!');
});

test('the snapshots of two tabs combine, however often they are restored', () => {
  const { origin, replica: first } = begin();
  const second = create().replica;
  second.receive(Y.encodeStateAsUpdate(origin));
  first.text.insert(5, ' 😀');
  second.text.delete(0, 1);
  const { replica } = create();
  for (const each of [first, second, first]) replica.restore(each.snapshot());
  expect([replica.hasUnsent, replica.base, replica.text.toJSON()]).toEqual([true, 'Hello', 'ello 😀']);
  replica.acknowledge(replica.editCount);
  expect([replica.hasUnsent, replica.base]).toEqual([false, 'ello 😀']);
});

test.for<[Message, number[]]>([
  [{ type: 'step1', bytes: Uint8Array.of(0) }, [0, 0, 1, 0]],
  [{ type: 'update', bytes: Uint8Array.of(7, 8) }, [0, 2, 2, 7, 8]],
  [{ type: 'awareness', bytes: Uint8Array.of(0) }, [1, 1, 0]],
  [{ type: 'stamp', stamp: '12' }, [104, 2, 49, 50]],
  [{ type: 'acknowledgement', count: 12 }, [102, 2, 49, 50]],
])('the bytes of %j', ([message, bytes]) => {
  expect([...encodeMessage(message)]).toEqual(bytes);
  expect(decodeMessage(Uint8Array.from(bytes))).toEqual(message);
});

test('an unknown message is ignored', () => {
  expect(decodeMessage(Uint8Array.of(120, 0))).toBeUndefined();
});
