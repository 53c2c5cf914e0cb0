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

const RULES = 'The door is not open. The door is not shut. Ask at the harbour office.';

test('a deleted passage is gone, although its words occur elsewhere', () => {
  const { text, find } = textOf(RULES);
  const passage = passageAt(text, 12, 15);
  text.delete(12, 3);
  expect(find(passage)).toBeUndefined();
  expect(textOf(text.toJSON()).find(passage)).toBeUndefined();
  text.insert(0, 'Do not run. ');
  expect(find(passage)).toBeUndefined();
});

test('one of two equal sentences is gone when it is deleted', () => {
  const sentence = 'Ask at the harbour office.';
  const { text, find } = textOf(`${sentence}\n${sentence}`);
  const passage = passageAt(text, 0, sentence.length);
  text.delete(0, sentence.length + 1);
  expect(find(passage)).toBeUndefined();
});

test('a passage is found again when it is put back, or moved', () => {
  const { text, find } = textOf(RULES);
  const [word, sentence] = [passageAt(text, 12, 15), passageAt(text, 44, 70)];
  text.delete(44, 26);
  text.delete(12, 3);
  text.insert(12, 'not');
  expect(find(word)).toBe('12: not');
  text.insert(0, 'Ask at the harbour office. ');
  expect(find(sentence)).toBe('0: Ask at the harbour office.');
});

test('in another generation, the surroundings tell equal passages apart', () => {
  const passage = passageAt(textOf(RULES).text, 34, 37);
  expect(textOf(`Here are all the rules. ${RULES}`).find(passage)).toBe('58: not');
});

test('without surroundings, only a long quote that occurs once is found', () => {
  const find = (quote: string) => textOf(RULES).find({ quote, start: '?', end: '' });
  expect(find('Ask at the harbour office')).toBe('44: Ask at the harbour office');
  expect(find('shut')).toBeUndefined();
});

test('a long quote is cut between characters', () => {
  const { text } = textOf(`a${'😀'.repeat(600)}`);
  expect(passageAt(text, 0, text.length).quote).toBe(`a${'😀'.repeat(499)}`);
});
