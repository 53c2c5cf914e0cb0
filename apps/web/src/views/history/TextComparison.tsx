import { MergeView, unifiedMergeView } from '@codemirror/merge';
import { EditorState, type Extension } from '@codemirror/state';
import { EditorView, lineNumbers } from '@codemirror/view';
import { useEffect, useRef } from 'react';
import { t } from '../../words/words';

const THEME = EditorView.theme({
  '&': { color: 'var(--text)', fontSize: '14px' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'ui-monospace, monospace', lineHeight: '1.55' },
  '.cm-gutters': { border: 'none', background: 'none', color: 'var(--soft)' },
  '.cm-content': { padding: '10px 0' },
  '&.cm-merge-a .cm-changedLine, .cm-deletedChunk': { background: 'var(--taken)' },
  '&.cm-merge-b .cm-changedLine, .cm-insertedLine, .cm-changedLine': { background: 'var(--given)' },
  '&.cm-merge-a .cm-changedText, .cm-deletedChunk .cm-deletedText': { background: 'var(--taken-strong)' },
  '&.cm-merge-b .cm-changedText, .cm-changedText': { background: 'var(--given-strong)' },
  '.cm-deletedLine del, .cm-insertedLine ins, del, ins': { textDecoration: 'none' },
  '.cm-collapsedLines': {
    background: 'var(--accent-faint)',
    color: 'var(--soft)',
    fontFamily: 'inherit',
    padding: '5px 12px',
  },
});

interface Props {
  older: string;
  newer: string;
  /** Side by side, or in one column. */
  isSplit: boolean;
}

/** A text diff. Uses a shadow root because the page forbids script-injected styles. */
export default function TextComparison({ older, newer, isSplit }: Props) {
  const host = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (host.current === null) return undefined;
    const root = host.current.shadowRoot ?? host.current.attachShadow({ mode: 'open' });
    const collapseUnchanged = { margin: 3, minSize: 6 };
    const view = isSplit
      ? new MergeView({
          a: { doc: older, extensions: extensionsOf(t('Before')) },
          b: { doc: newer, extensions: extensionsOf(t('After')) },
          collapseUnchanged,
          parent: root,
          root,
        })
      : new EditorView({
          doc: newer,
          extensions: [
            extensionsOf(t('Changes')),
            unifiedMergeView({ original: older, mergeControls: false, collapseUnchanged }),
          ],
          parent: root,
          root,
        });
    return () => view.destroy();
  }, [older, newer, isSplit]);
  return <div ref={host} className="compare-text" role="region" aria-label={t('Changes')} tabIndex={0} />;
}

function extensionsOf(label: string): Extension {
  return [
    lineNumbers(),
    EditorView.lineWrapping,
    EditorView.editable.of(false),
    EditorState.readOnly.of(true),
    EditorState.phrases.of({ '$ unchanged lines': t('$ unchanged lines') }),
    EditorView.contentAttributes.of({ 'aria-label': label }),
    THEME,
  ];
}
