import { syntaxTree } from '@codemirror/language';
import type { EditorState, Range } from '@codemirror/state';
import { Decoration, type WidgetType } from '@codemirror/view';
import type { SyntaxNode } from '@lezer/common';
import { Bullet, Checkbox, Picture } from './widgets';

interface Span {
  from: number;
  to: number;
}

/** Turns the addresses in a text into URLs; `undefined` for those that must not be followed or loaded. */
export interface Addresses {
  link: (written: string) => string | undefined;
  image: (written: string) => string | undefined;
}

/** The width of a list's marks, in em. */
const INDENT = 1.6;

/** Works out how Markdown looks as a document. Marks are hidden, except where the user is editing. */
export class Decorator {
  readonly ranges: Range<Decoration>[] = [];
  /** The cells of tables, which no other decoration may split. */
  readonly cells: Range<Decoration>[] = [];
  #visible: Span = { from: 0, to: 0 };

  constructor(
    readonly state: EditorState,
    readonly isEditing: boolean,
    readonly addresses: Addresses,
  ) {}

  decorate({ from, to }: Span): this {
    this.#visible = { from, to };
    syntaxTree(this.state).iterate({ from, to, enter: ({ node }) => this.#enter(node) });
    return this;
  }

  #enter(node: SyntaxNode): boolean {
    const level = /^(?:ATX|Setext)Heading(\d)$/.exec(node.name)?.[1];
    if (level) this.#lines({ from: node.from, to: node.from }, `md-heading md-h${level}`);
    switch (node.name) {
      case 'HeaderMark':
      case 'QuoteMark':
        if (!this.#isTouched(this.state.doc.lineAt(node.from))) this.#replace(this.#withSpace(node));
        break;
      case 'EmphasisMark':
      case 'StrikethroughMark':
        if (!this.#isTouched(node.parent ?? node)) this.#replace(node);
        break;
      case 'Escape':
        if (!this.#isTouched(node)) this.#replace({ from: node.from, to: node.from + 1 });
        break;
      case 'InlineCode':
        this.#mark(node, 'md-code');
        if (!this.#isTouched(node)) for (const mark of node.getChildren('CodeMark')) this.#replace(mark);
        break;
      case 'FencedCode':
      case 'CodeBlock':
        this.#lines(node, 'md-block');
        if (!this.#isTouched(node)) for (const mark of node.getChildren('CodeMark')) this.#replace(mark);
        return false;
      case 'Blockquote':
        this.#lines(node, 'md-quote');
        break;
      case 'HorizontalRule':
        if (this.#isTouched(node)) break;
        this.#lines(node, 'md-rule');
        this.#replace(node);
        break;
      case 'ListMark':
        this.#listMark(node);
        break;
      case 'Link':
      case 'Image':
        return this.#link(node);
      case 'URL':
        if (node.parent?.name !== 'Link' && node.parent?.name !== 'Image') this.#anchor(node, node);
        break;
      case 'TableHeader':
      case 'TableRow':
        this.#row(node);
        break;
      case 'TableDelimiter':
        this.#delimiter(node);
    }
    return true;
  }

  #listMark(mark: SyntaxNode) {
    const line = this.state.doc.lineAt(mark.from);
    const task = mark.nextSibling?.name === 'Task' ? mark.nextSibling.firstChild : null;
    const { to } = this.#withSpace(task ?? mark);
    // A lone dash may be the start of something else.
    if (to === mark.to || to > line.to) return;
    const isFirst = this.state.sliceDoc(line.from, mark.from).trim() === '';
    const from = isFirst ? line.from : mark.from;
    if (isFirst) {
      let depth = 0;
      for (let node = mark.parent; node; node = node.parent) if (node.name === 'ListItem') depth += 1;
      const style = `padding-inline-start: ${depth * INDENT}em; text-indent: -${INDENT}em`;
      this.ranges.push(Decoration.line({ attributes: { style } }).range(line.from));
    }
    if (this.#isTouched({ from, to: to - 1 })) return;
    if (task) {
      const isChecked = this.#textOf(task) !== '[ ]';
      const label = this.state.sliceDoc(to, line.to) || this.#textOf(task);
      this.#replace({ from, to }, new Checkbox(isChecked, label, this.state.readOnly));
      if (isChecked) this.#mark({ from: to, to: line.to }, 'md-done');
    } else if (mark.parent?.parent?.name === 'BulletList') this.#replace({ from, to }, new Bullet());
    else {
      this.#replace({ from, to: mark.from });
      this.#mark({ from: mark.from, to }, 'md-marker');
    }
  }

  /** Returns whether its text is shown, and so may need decorations too. */
  #link(node: SyntaxNode): boolean {
    const [open, close] = node.getChildren('LinkMark');
    const url = node.getChildren('URL').find(({ from }) => from >= (close?.to ?? 0));
    if (!open || !close || !url) return true;
    // An embedded picture has a decoration of its own.
    if (this.state.sliceDoc(url.from, url.from + 5) === 'data:') return false;
    const label = { from: open.to, to: close.from };
    const isShown = this.#isTouched(node) || this.state.doc.lineAt(node.from).to < node.to;
    const image = node.name === 'Image' ? this.addresses.image(this.#addressOf(url)) : undefined;
    if (image !== undefined) {
      const widget = new Picture(image, this.#textOf(label));
      // Loading every address on the way to the one that is being typed would be wasteful.
      if (!isShown) this.#replace(node, widget);
      else if (!this.#isTouched(url)) this.ranges.push(Decoration.widget({ widget, side: 1 }).range(node.to));
      return false;
    }
    this.#anchor(label, url);
    if (!isShown && label.from < label.to) {
      this.#replace(open);
      this.#replace({ from: close.from, to: node.to });
    }
    return true;
  }

  #anchor({ from, to }: Span, url: Span) {
    const href = this.addresses.link(this.#addressOf(url));
    if (href === undefined || from === to) return;
    const attributes = { href, title: href, target: '_blank', rel: 'noopener noreferrer' };
    this.ranges.push(Decoration.mark({ tagName: 'a', attributes }).range(from, to));
  }

  /** Each cell starts with its bar. A table within a list or a quote keeps its bars, as it has no room. */
  #row(row: SyntaxNode) {
    const header = row.parent?.firstChild;
    if (!header || row.parent?.parent?.name !== 'Document') return;
    const startsOf = (node: SyntaxNode) => [
      this.state.doc.lineAt(node.from).from,
      ...node
        .getChildren('TableDelimiter')
        .filter(({ from, to }) => from > node.from && this.state.sliceDoc(to, node.to).trim() !== '')
        .map(({ from }) => from),
    ];
    const starts = startsOf(row);
    const style = `width: ${Math.floor(999 / startsOf(header).length) / 10}%`;
    const cell = Decoration.mark({ class: 'md-cell', attributes: { style } });
    this.#lines(row, row.name === 'TableHeader' ? 'md-row md-header' : 'md-row');
    const end = this.state.doc.lineAt(row.from).to;
    starts.forEach((from, index) => this.cells.push(cell.range(from, starts[index + 1] ?? end)));
  }

  #delimiter(node: SyntaxNode) {
    if (this.#isTouched(this.state.doc.lineAt(node.from))) return;
    const isLine = node.parent?.name === 'Table';
    if ((isLine ? node.parent : node.parent?.parent)?.parent?.name !== 'Document') return;
    if (isLine) this.#lines(node, 'md-dashes');
    this.#mark(node, 'md-unseen');
  }

  #isTouched({ from, to }: Span): boolean {
    return (
      this.isEditing && this.state.selection.ranges.some((range) => range.from <= to && range.to >= from)
    );
  }

  #textOf({ from, to }: Span): string {
    return this.state.sliceDoc(from, to);
  }

  #addressOf(url: Span): string {
    return this.#textOf(url).replace(/^<(.*)>$/, '$1');
  }

  #withSpace({ from, to }: Span): Span {
    return { from, to: this.state.sliceDoc(to, to + 1) === ' ' ? to + 1 : to };
  }

  #replace({ from, to }: Span, widget?: WidgetType) {
    // The editor refuses to hide a line's end.
    if (from < to && to <= this.state.doc.lineAt(from).to)
      this.ranges.push(Decoration.replace({ widget }).range(from, to));
  }

  #mark({ from, to }: Span, className: string) {
    if (from < to) this.ranges.push(Decoration.mark({ class: className }).range(from, to));
  }

  #lines({ from, to }: Span, className: string) {
    const { doc } = this.state;
    const [first, last] = [doc.lineAt(from).number, doc.lineAt(to).number];
    const end = Math.min(last, doc.lineAt(this.#visible.to).number);
    for (let number = Math.max(first, doc.lineAt(this.#visible.from).number); number <= end; number++) {
      const edges = `${number === first ? ' md-first' : ''}${number === last ? ' md-last' : ''}`;
      this.ranges.push(Decoration.line({ class: className + edges }).range(doc.line(number).from));
    }
  }
}
