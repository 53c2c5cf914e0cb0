/** Ties a comment to a passage of a text. */
import { fromBase64, toBase64 } from 'lib0/buffer';
import * as Y from 'yjs';
import type { CommentPassage } from '../../../api/schema';

const QUOTE_SIZE_MAX = 2000;

export function passageAt(text: Y.Text, from: number, to: number): CommentPassage {
  const encode = (index: number, side: number) =>
    toBase64(Y.encodeRelativePosition(Y.createRelativePositionFromTypeIndex(text, index, side)));
  const whole = text.toJSON().slice(from, to);
  const { read } = new TextEncoder().encodeInto(whole, new Uint8Array(QUOTE_SIZE_MAX));
  // Each end holds on to a character within, so that typing beside the passage does not extend it.
  return { quote: whole.slice(0, read), start: encode(from, 0), end: encode(to, -1) };
}

/** Where a passage is now. `plain` returns the text as a string. */
export function locate(doc: Y.Doc, { quote, start, end }: CommentPassage, plain: () => string) {
  const [first, last] = [decode(doc, start), decode(doc, end)];
  const [from, to] = [first?.index, last?.index];
  if (from !== undefined && to !== undefined && from < to) return { from, to };
  if (quote === '') return undefined;
  // In a text that nobody has edited live, a position's clock is its index.
  const old = first?.clock ?? 0;
  const [found] = [plain().lastIndexOf(quote, old), plain().indexOf(quote, old)]
    .filter((at) => at >= 0)
    .sort((one, other) => Math.abs(one - old) - Math.abs(other - old));
  return found === undefined ? undefined : { from: found, to: found + quote.length };
}

function decode(doc: Y.Doc, encoded: string) {
  try {
    const position = Y.decodeRelativePosition(fromBase64(encoded));
    return {
      index: Y.createAbsolutePositionFromRelativePosition(position, doc)?.index,
      clock: position.item?.clock,
    };
  } catch {
    // The server stores whatever a client sends.
    return undefined;
  }
}
