/** The edits that the Markdown toolbar makes. Each changes only the marks that it is about. */
import { syntaxTree } from '@codemirror/language';
import { EditorSelection, type EditorState, type Line, type TransactionSpec } from '@codemirror/state';
import type { SyntaxNode } from '@lezer/common';

/** `undefined` if it does not apply. */
export type Format = (state: EditorState) => TransactionSpec | undefined;

function enclosing(state: EditorState, name: string): SyntaxNode | undefined {
  const { from, to, empty } = state.selection.main;
  let node: SyntaxNode | null = syntaxTree(state).resolveInner(from, empty ? -1 : 1);
  while (node && (node.name !== name || node.to < to)) node = node.parent;
  return node ?? undefined;
}

/** Surrounds the selection, or the word at the cursor, with a mark. Removes the marks of a `node` around it. */
function inline(node: string, mark: string): Format {
  return (state) => {
    const { firstChild: open, lastChild: close } = enclosing(state, node) ?? {};
    if (open && close) return { changes: [open, close].map(({ from, to }) => ({ from, to })) };
    const { main } = state.selection;
    const range = (main.empty && state.wordAt(main.head)) || main;
    // Marks beside a space have no effect.
    const text = state.sliceDoc(range.from, range.to);
    const to = range.from + text.trimEnd().length;
    const from = to - text.trim().length;
    const [start, end] = main.empty && text !== '' ? [main.head, main.head] : [from, to];
    return {
      changes: [from, to].map((at) => ({ from: at, insert: mark })),
      selection: EditorSelection.range(start + mark.length, end + mark.length),
    };
  };
}

export const bold = inline('StrongEmphasis', '**');
export const italic = inline('Emphasis', '*');
export const code = inline('InlineCode', '`');

const LIST_MARK = /^(?:[-*+]|\d+[.)]) (?:\[[ xX]\] )?/;

/** Replaces what `old` matches after the indentation of each selected line. */
function prefix(old: RegExp, choose: (marks: string[], index: number) => string): Format {
  return (state) => {
    const { from, to } = state.selection.main;
    const all: Line[] = [state.doc.lineAt(from)];
    for (let line = all[0]; line && line.to + 1 < to; line = all.at(-1))
      all.push(state.doc.line(line.number + 1));
    const lines = all.filter(({ text }) => all.length === 1 || text.trim() !== '');
    const marks = lines.map(({ text }) => old.exec(text.trimStart())?.[0] ?? '');
    const changes = state.changes(
      lines.map(({ to: end, text }, index) => {
        const start = end - text.trimStart().length;
        return { from: start, to: start + (marks[index]?.length ?? 0), insert: choose(marks, index) };
      }),
    );
    return { changes, selection: state.selection.map(changes, 1) };
  };
}

function toggle(old: RegExp, own: RegExp, mark: (index: number) => string): Format {
  return prefix(old, (marks, index) => (marks.every((each) => own.test(each)) ? '' : mark(index)));
}

/** Steps through three levels and back to plain text. */
export const heading = prefix(/^#{1,6} /, ([first = '']) => (first.length > 3 ? '' : `#${first || ' '}`));
export const quote = toggle(/^> ?/, />/, () => '> ');
export const bullets = toggle(LIST_MARK, /^[-*+] $/, () => '- ');
export const numbers = toggle(LIST_MARK, /^\d/, (index) => `${index + 1}. `);
export const tasks = toggle(LIST_MARK, /\[/, () => '- [ ] ');

/** Leaves the address selected, for the user to replace. */
export const link: Format = (state) => {
  const { from, to } = state.selection.main;
  const address = 'https://';
  return {
    changes: [
      { from, insert: '[' },
      { from: to, insert: `](${address})` },
    ],
    selection: from === to ? { anchor: from + 1 } : { anchor: to + 3, head: to + 3 + address.length },
  };
};

/** Adds a table below the current line, and selects its first title. */
export function table(title: string): Format {
  return (state) => {
    const line = state.doc.lineAt(state.selection.main.to);
    const start = `${line.length > 0 ? '\n\n' : line.number > 1 ? '\n' : ''}| `;
    const anchor = line.to + start.length;
    return {
      changes: { from: line.to, insert: `${start}${title} | ${title} |\n| --- | --- |\n|  |  |\n` },
      selection: { anchor, head: anchor + title.length },
    };
  };
}

/** Enter continues a list or a quote, and ends it on an empty item. The following items keep their numbers. */
export const newLine: Format = (state) => {
  const { head, empty } = state.selection.main;
  const line = state.doc.lineAt(head);
  const [start = '', outer = '', mark = ''] =
    /^([>\s]*)((?:[-*+]|\d+[.)]) (?:\[[ xX]\] )?)?/.exec(line.text) ?? [];
  if (!empty || start.trim() === '' || head < line.from + start.length || enclosing(state, 'FencedCode'))
    return undefined;
  if (start === line.text)
    return { changes: { from: line.from, to: line.to, insert: '\n' }, selection: { anchor: line.from + 1 } };
  const next = mark.replace(/\d+/, (number) => String(Number(number) + 1)).replace(/\[.\]/, '[ ]');
  return state.replaceSelection(`\n${outer}${next}`);
};
