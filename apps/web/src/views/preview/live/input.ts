/** Keeps what the user enters within what a live document can hold. */
import { ChangeSet, EditorState, Transaction, type Extension, type Text } from '@codemirror/state';
import { TEXT_LENGTH_MAX, UNSENT_SIZE_MAX } from '../../../collab/limits';

export type Excess = 'edit' | 'document';

interface Options {
  isRemote: (transaction: Transaction) => boolean;
  /** The bytes that are waiting for their acknowledgement. */
  unsentSize: () => number;
  onRefused: (excess: Excess) => void;
}

export function guardInput({ isRemote, unsentSize, onRefused }: Options): Extension {
  const filter = EditorState.transactionFilter.of((transaction) => {
    if (!transaction.docChanged || isRemote(transaction)) return transaction;
    const { doc, readOnly } = transaction.startState;
    if (readOnly) return [];
    const mended: Change[] = [];
    transaction.changes.iterChanges((from, to, _from, _to, inserted) => {
      mended.push(mend(doc, { from, to, insert: inserted.toString() }));
    });
    const changes = ChangeSet.of(mended, doc.length, '\n');
    const excess = excessOf(changes, mended, unsentSize());
    if (excess) {
      onRefused(excess);
      return [];
    }
    if (JSON.stringify(changes) === JSON.stringify(transaction.changes)) return transaction;
    const isSameLength = changes.newLength === transaction.changes.newLength;
    return {
      changes,
      selection: isSameLength ? transaction.selection : transaction.startState.selection.map(changes, 1),
      effects: transaction.effects,
      scrollIntoView: transaction.scrollIntoView,
      userEvent: transaction.annotation(Transaction.userEvent),
    };
  });
  // By default the editor counts \r\n as one position. If another client sent one, all later edits would miss.
  return [EditorState.lineSeparator.of('\n'), filter];
}

interface Change {
  from: number;
  to: number;
  insert: string;
}

/** Ends lines with \n, and widens a change to whole characters. Yjs would turn half of one into U+FFFD. */
function mend(doc: Text, { from, to, insert }: Change): Change {
  const isInPair = (at: number) => at > 0 && (doc.sliceString(at - 1, at + 1).codePointAt(0) ?? 0) > 0xffff;
  const [start, end] = [isInPair(from) ? from - 1 : from, isInPair(to) ? to + 1 : to];
  const head = /^[\udc00-\udfff]/.test(insert) ? doc.sliceString(start, from) : '';
  const tail = /[\ud800-\udbff]$/.test(insert) ? doc.sliceString(to, end) : '';
  const whole = (head + insert + tail).toWellFormed().replace(/\r\n?/g, '\n');
  // An insertion into the middle of a character goes after it.
  const isBetween = from === to && start < from && head + tail === '';
  return { from: isBetween ? end : start, to: end, insert: whole };
}

function excessOf(changes: ChangeSet, parts: readonly Change[], unsentSize: number): Excess | undefined {
  if (changes.newLength > Math.max(TEXT_LENGTH_MAX, changes.length)) return 'document';
  const size = parts.reduce((sum, { insert }) => sum + new TextEncoder().encode(insert).length, 0);
  return size > 0 && size + unsentSize > UNSENT_SIZE_MAX ? 'edit' : undefined;
}
