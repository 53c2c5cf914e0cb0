import { expect, test } from 'vitest';
import * as Y from 'yjs';
import { locate, passageAt } from './passage';

function textOf(content: string) {
  const doc = new Y.Doc();
  const text = doc.getText('content');
  text.insert(0, content);
  const find = (passage: ReturnType<typeof passageAt>) => {
    const range = locate(doc, passage, () => text.toJSON());
    return range && `${range.from}: ${text.toJSON().slice(range.from, range.to)}`;
  };
  return { text, find };
}

test('a passage follows edits, and is not mistaken for the same words elsewhere', () => {
  const { text, find } = textOf('the ferry, the ferry');
  const passage = passageAt(text, 11, 20);
  text.insert(20, '!');
  text.insert(15, 'last ');
  text.insert(11, 'oh ');
  expect(find(passage)).toBe('14: the last ferry');
});

test('the quote finds a passage that was moved, or is in another generation', () => {
  const { text, find } = textOf('one two');
  const passage = passageAt(text, 4, 7);
  text.delete(3, 4);
  expect(find(passage)).toBeUndefined();
  text.insert(0, 'two ');
  expect(find(passage)).toBe('0: two');
  expect(textOf('and two').find(passage)).toBe('4: two');
  expect(find({ quote: 'one', start: '?', end: '' })).toBe('4: one');
});

test('in another generation, the nearest of several equal passages is chosen', () => {
  const passage = passageAt(textOf('two, one, two, one, two').text, 10, 13);
  expect(textOf('a two, one, two, one, two').find(passage)).toBe('12: two');
});

test('a long quote is cut between characters', () => {
  const { text } = textOf(`a${'😀'.repeat(600)}`);
  expect(passageAt(text, 0, text.length).quote).toBe(`a${'😀'.repeat(499)}`);
});
