import { EditorView } from '@codemirror/view';

const MONOSPACE = 'ui-monospace, SFMono-Regular, Menlo, Consolas, "Liberation Mono", monospace';

/** The look of Markdown in the editor, after `markdown.css`. Lines have no margins, which it cannot measure. */
export const documentTheme = EditorView.theme({
  '&': { fontSize: '16px' },
  '.cm-scroller': { fontFamily: 'inherit', lineHeight: '1.65' },
  '.cm-content': {
    minWidth: '0',
    maxWidth: '780px',
    margin: '0 auto',
    padding: 'clamp(20px, 4vw, 40px) clamp(20px, 4vw, 44px) 40vh',
  },
  '.cm-line': { padding: '0' },
  '.cm-line a': { color: 'var(--accent)' },
  '.md-heading': { paddingTop: '6px', fontSize: '17px', lineHeight: '1.3', letterSpacing: '-0.01em' },
  '.md-h1': { fontSize: '30px' },
  '.md-h2': { fontSize: '22px' },
  '.md-quote': { paddingLeft: '20px', borderLeft: '3px solid var(--folder)', color: 'var(--soft)' },
  '.md-rule': { background: 'linear-gradient(var(--line), var(--line)) center / 100% 1px no-repeat' },
  '.md-code': {
    padding: '2px 5px',
    borderRadius: '5px',
    background: 'var(--accent-faint)',
    font: `0.88em ${MONOSPACE}`,
  },
  '.md-block': { padding: '0 20px', background: 'var(--accent-faint)', font: `14px/1.6 ${MONOSPACE}` },
  '.md-block.md-first': { borderTopLeftRadius: 'var(--round)', borderTopRightRadius: 'var(--round)' },
  '.md-block.md-last': { borderBottomLeftRadius: 'var(--round)', borderBottomRightRadius: 'var(--round)' },
  '.md-marker': { display: 'inline-block', minWidth: '1.6em', color: 'var(--soft)', textIndent: '0' },
  '.md-marker input': {
    width: '17px',
    height: '17px',
    margin: '0',
    accentColor: 'var(--accent)',
    verticalAlign: '-3px',
    cursor: 'pointer',
  },
  '.md-done': { color: 'var(--soft)' },
  '.md-image': { maxWidth: '100%', maxHeight: '420px', borderRadius: '8px', verticalAlign: 'bottom' },
  '.md-row': { borderBottom: '1px solid var(--line)' },
  '.md-header': { background: 'var(--accent-faint)' },
  '.md-cell': {
    display: 'inline-block',
    boxSizing: 'border-box',
    padding: '6px 2px 6px 12px',
    textIndent: '-8px',
    verticalAlign: 'top',
  },
  '.md-dashes': { fontSize: '1px', lineHeight: '1px' },
  '.md-unseen': { opacity: '0' },
});
