/** Ties a comment to a passage of a text. */
import { fromBase64, toBase64 } from 'lib0/buffer';
import * as Y from 'yjs';
import type { Passage } from '../../../api/comments';

const QUOTE_SIZE_MAX = 2000;

export function passageAt(text: Y.Text, from: number, to: number): Passage {
  const encode = (index: number, side: number) =>
    toBase64(Y.encodeRelativePosition(Y.createRelativePositionFromTypeIndex(text, index, side)));
  const whole = text.toJSON().slice(from, to);
  const { read } = new TextEncoder().encodeInto(whole, new Uint8Array(QUOTE_SIZE_MAX));
  // Each end holds on to a character within, so that typing beside the passage does not extend it.
  return { quote: whole.slice(0, read), start: encode(from, 0), end: encode(to, -1) };
}

/** Where a passage is now. `plain` returns the text as a string. */
export function locate(doc: Y.Doc, { quote, start, end }: Passage, plain: () => string) {
  const [from, to] = [indexOf(doc, start), indexOf(doc, end)];
  if (from !== undefined && to !== undefined && from < to) return { from, to };
  const found = quote === '' ? -1 : plain().indexOf(quote);
  return found < 0 ? undefined : { from: found, to: found + quote.length };
}

function indexOf(doc: Y.Doc, encoded: string): number | undefined {
  try {
    return Y.createAbsolutePositionFromRelativePosition(Y.decodeRelativePosition(fromBase64(encoded)), doc)
      ?.index;
  } catch {
    // The server stores whatever a client sends.
    return undefined;
  }
}
