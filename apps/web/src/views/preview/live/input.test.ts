import { EditorState, Transaction } from '@codemirror/state';
import { expect, test } from 'vitest';
import { TEXT_LENGTH_MAX, UNSENT_SIZE_MAX } from '../../../collab/limits';
import { guardInput } from './input';

type Change = [from: number, to: number, insert: string];

function enter(doc: string, [from, to, insert]: Change, { unsentSize = 0, isRemote = false } = {}) {
  const refusals: string[] = [];
  const extensions = guardInput({
    isRemote: (transaction) => transaction.annotation(Transaction.remote) === true,
    unsentSize: () => unsentSize,
    onRefused: (excess) => refusals.push(excess),
  });
  const { changes, state } = EditorState.create({ doc, extensions, selection: { anchor: from } }).update({
    changes: { from, to, insert },
    selection: { anchor: from + insert.length },
    annotations: Transaction.remote.of(isRemote),
  });
  const made: Change[] = [];
  changes.iterChanges((start, end, _from, _to, text) => made.push([start, end, text.toString()]));
  return { made, cursor: state.selection.main.head, refusals };
}

test.for<[string, string, Change, Change]>([
  ['a letter', 'ab', [1, 1, 'x'], [1, 1, 'x']],
  ['a combining mark', 'e', [1, 1, '\u0301'], [1, 1, '\u0301']],
  ['line ends', 'ab', [1, 1, '1\r\n2\r3\n'], [1, 1, '1\n2\n3\n']],
  ['another second half', 'a😀b', [2, 3, '\ude01'], [1, 3, '😁']],
  ['another first half', 'a😀b', [1, 2, '\ud83e'], [1, 3, '\ud83e\ude00']],
  ['the deletion of a half', 'a😀b', [2, 3, ''], [1, 3, '']],
  ['a letter between the halves', '😀', [1, 1, 'x'], [2, 2, 'x']],
  ['a character that shares its first half with the next', '😀', [1, 1, '\ude01\ud83d'], [0, 2, '😁😀']],
  ['a half alone', 'a', [1, 1, '\ud83d'], [1, 1, '\ufffd']],
])('%s', ([, doc, change, wanted]) => {
  expect(enter(doc, change).made).toEqual([wanted]);
});

test('the cursor follows a paste whose line ends were shortened', () => {
  expect(enter('ab', [1, 1, '1\r\n2']).cursor).toBe(4);
});

test('what others send is left alone, position for position', () => {
  expect(enter('ab', [1, 1, '\r\n'], { isRemote: true })).toMatchObject({
    made: [[1, 1, '\r\n']],
    cursor: 3,
  });
});

test('an edit over a limit is refused whole, but deleting is always possible', () => {
  const full = 'x'.repeat(TEXT_LENGTH_MAX);
  const waiting = { unsentSize: UNSENT_SIZE_MAX };
  expect(enter('', [0, 0, 'ü'.repeat(UNSENT_SIZE_MAX / 2)]).refusals).toEqual([]);
  expect(enter('', [0, 0, 'ü'.repeat(UNSENT_SIZE_MAX / 2 + 1)])).toMatchObject({
    made: [],
    refusals: ['edit'],
  });
  expect(enter('a', [0, 0, 'b'], waiting)).toMatchObject({ made: [], refusals: ['edit'] });
  expect(enter(full, [0, 0, 'b'])).toMatchObject({ made: [], refusals: ['document'] });
  expect(enter(full, [0, 1, ''], waiting)).toMatchObject({ made: [[0, 1, '']], refusals: [] });
});
