import { markdownLanguage } from '@codemirror/lang-markdown';
import { ensureSyntaxTree } from '@codemirror/language';
import { EditorState } from '@codemirror/state';
import { expect, test } from 'vitest';
import * as formats from './formatting';

/** The selection is between « and ». */
function apply(format: formats.Format, marked: string): string | undefined {
  const selection = { anchor: marked.indexOf('«'), head: marked.indexOf('»') - 1 };
  const created = EditorState.create({
    doc: marked.replace(/[«»]/g, ''),
    selection,
    extensions: markdownLanguage,
  });
  ensureSyntaxTree(created, created.doc.length, Infinity);
  const before = created.update().state;
  const spec = format(before);
  if (spec === undefined) return undefined;
  const { state } = before.update(spec);
  const { from, to } = state.selection.main;
  return `${state.sliceDoc(0, from)}«${state.sliceDoc(from, to)}»${state.sliceDoc(to)}`;
}

test.for<[Exclude<keyof typeof formats, 'table'>, string, string | undefined]>([
  ['bold', 'a «word »b', 'a **«word»** b'],
  ['bold', 'a wo«»rd', 'a **wo«»rd**'],
  ['bold', 'a «»', 'a **«»**'],
  ['bold', 'a __«word»__', 'a «word»'],
  ['italic', '**«word»**', '***«word»***'],
  ['code', '`wo«»rd`', 'wo«»rd'],
  ['heading', '«»', '# «»'],
  ['heading', '# Ti«»tle', '## Ti«»tle'],
  ['heading', '### Ti«»tle', 'Ti«»tle'],
  ['numbers', '«a\n\n* b\n»c', '1. «a\n\n2. b\n»c'],
  ['bullets', '  + a«»', '  a«»'],
  ['tasks', '- a«»', '- [ ] a«»'],
  ['quote', '- a«»', '> - a«»'],
  ['link', '«map»', '[map](«https://»)'],
  ['newLine', '1. a«»\n2. b', '1. a\n2. «»\n2. b'],
  ['newLine', '> * [x] a«»', '> * [x] a\n> * [ ] «»'],
  ['newLine', '- a\n- «»', '- a\n\n«»'],
  ['newLine', '  plain«»', undefined],
  ['newLine', '«»- a', undefined],
  ['newLine', '```\n- a«»\n```', undefined],
])('%s: %j', ([name, before, after]) => {
  expect(apply(formats[name], before)).toBe(after);
});

test('a table starts below its paragraph', () => {
  expect(apply(formats.table('T'), 'a«»b')).toBe('ab\n\n| «T» | T |\n| --- | --- |\n|  |  |\n');
});
