/**
 * Ties a comment to a passage of a text.
 *
 * Its ends are positions in the live document. These do not outlast a new generation, or cutting and pasting, so each is
 * followed by the text beyond it, as UTF-8. Yjs ignores what follows a position.
 */
import { fromBase64, toBase64 } from 'lib0/buffer';
import * as Y from 'yjs';
import type { CommentPassage } from '../../../api/schema';

const QUOTE_SIZE_MAX = 2000;
/** Shorter words may occur again by chance. */
const SOUGHT_LENGTH_MIN = 20;
/** On each side. Its base64 must stay within the 2,000 bytes that the server allows for a position. */
const CONTEXT_LENGTH_MAX = 200;

export function passageAt(text: Y.Text, from: number, to: number): CommentPassage {
  const encode = (index: number, side: number, context: string) => {
    const position = Y.encodeRelativePosition(Y.createRelativePositionFromTypeIndex(text, index, side));
    return toBase64(Uint8Array.of(...position, ...new TextEncoder().encode(context)));
  };
  const plain = text.toJSON();
  const { read } = new TextEncoder().encodeInto(plain.slice(from, to), new Uint8Array(QUOTE_SIZE_MAX));
  const [before, after] = contextOf(plain, from, from + read);
  // Each end holds on to a character within, so that typing beside the passage does not extend it.
  return {
    quote: plain.slice(from, from + read),
    start: encode(from, 0, before),
    end: encode(to, -1, after),
  };
}

/** Where a passage is now; `undefined` if it is gone, or cannot be told from others. `plain` returns the text. */
export function locate(doc: Y.Doc, { quote, start, end }: CommentPassage, plain: () => string) {
  const [first, last] = [decode(doc, start), decode(doc, end)];
  const [from, to] = [first?.index, last?.index];
  if (from !== undefined && to !== undefined && from < to) return { from, to };
  const before = first?.context ?? '';
  const sought = before + quote + (last?.context ?? '');
  if (quote === '' || !identifies(sought, plain())) return undefined;
  const found = plain().indexOf(sought) + before.length;
  return { from: found, to: found + quote.length };
}

/** The least text before and after a passage that identifies it. */
function contextOf(plain: string, from: number, to: number): [string, string] {
  for (let reach = 0; ; reach += Math.ceil((reach + 1) / 4)) {
    const length = Math.min(reach, CONTEXT_LENGTH_MAX);
    // Half a character has no UTF-8.
    const before = plain.slice(Math.max(0, from - length), from).replace(/^\p{Surrogate}/u, '');
    const after = plain.slice(to, to + length).replace(/\p{Surrogate}$/u, '');
    if (length === CONTEXT_LENGTH_MAX || identifies(before + plain.slice(from, to) + after, plain))
      return [before, after];
  }
}

function identifies(sought: string, plain: string): boolean {
  const at = plain.indexOf(sought);
  return (
    at >= 0 && !plain.includes(sought, at + 1) && (sought.length >= SOUGHT_LENGTH_MIN || sought === plain)
  );
}

function decode(doc: Y.Doc, encoded: string) {
  try {
    const bytes = fromBase64(encoded);
    const position = Y.decodeRelativePosition(bytes);
    return {
      index: Y.createAbsolutePositionFromRelativePosition(position, doc)?.index,
      context: new TextDecoder().decode(bytes.subarray(Y.encodeRelativePosition(position).length)),
    };
  } catch {
    // The server stores whatever a client sends.
    return undefined;
  }
}
