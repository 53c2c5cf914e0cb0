/** Finds the headings of a Markdown text in the editor. */
import { markdownLanguage } from '@codemirror/lang-markdown';
import { EditorView } from '@codemirror/view';
import type { SyntaxNode } from '@lezer/common';
import { anchorsOf } from '../text/anchors';

export interface Heading {
  title: string;
  level: number;
  anchor: string;
  from: number;
}

/** It parses the text anew, since the editor has only parsed as far as the user has scrolled. */
export function headingsIn(text: string): Heading[] {
  const found: Omit<Heading, 'anchor'>[] = [];
  markdownLanguage.parser.parse(text).iterate({
    enter({ name, node, from }) {
      const level = /^(?:ATX|Setext)Heading(\d)$/.exec(name)?.[1];
      if (level) found.push({ title: withoutMarks(text, node).trim(), level: Number(level), from });
    },
  });
  const anchors = anchorsOf(found.map(({ title }) => title));
  return found.map((heading, index) => ({ ...heading, anchor: anchors[index] ?? '' }));
}

export function goToHeading(view: EditorView, anchor: string) {
  const from = headingsIn(view.state.doc.toString()).find((each) => each.anchor === anchor)?.from;
  if (from !== undefined)
    view.dispatch({
      selection: { anchor: from },
      effects: EditorView.scrollIntoView(from, { y: 'start', yMargin: 16 }),
    });
}

function withoutMarks(text: string, node: SyntaxNode): string {
  let [plain, at] = ['', node.from];
  for (let child = node.firstChild; child; child = child.nextSibling) {
    const isMark =
      /Mark$|^(Image|HTMLTag|LinkTitle)$/.test(child.name) || (child.name === 'URL' && node.name === 'Link');
    plain += text.slice(at, child.from) + (isMark ? '' : withoutMarks(text, child));
    at = child.to;
  }
  return plain + text.slice(at, node.to);
}
