import {
  defaultHighlightStyle,
  HighlightStyle,
  LanguageDescription,
  syntaxHighlighting,
} from '@codemirror/language';
import { languages } from '@codemirror/language-data';
import { Compartment, EditorState, type Extension } from '@codemirror/state';
import { ViewPlugin } from '@codemirror/view';
import { basicSetup, EditorView } from 'codemirror';
import { quietly } from '../../../state/act';

interface Options {
  name: string;
  text: string;
  isReadOnly: boolean;
  extensions?: Extension;
}

/** Opens an editor for a text that only this user changes. */
export function openEditor(
  host: HTMLElement,
  { name, text, isReadOnly, extensions = [] }: Options,
): EditorView {
  return createEditor(host, text, [
    basicSetup,
    // Earlier extensions take precedence.
    isReadOnly ? [EditorState.readOnly.of(true), EditorView.editable.of(false), noActiveLine] : [],
    EditorView.contentAttributes.of({ 'aria-label': name }),
    languageOf(name),
    extensions,
  ]);
}

/** Puts an editor in a shadow root, where it can add styles without violating the Content-Security-Policy. */
export function createEditor(host: HTMLElement, doc: string, own: Extension): EditorView {
  const root = host.shadowRoot ?? host.attachShadow({ mode: 'open', delegatesFocus: true });
  const extensions = [
    own,
    baseTheme,
    syntaxHighlighting(colours),
    EditorView.contentAttributes.of({ tabindex: '0' }),
  ];
  return new EditorView({ root, parent: root, doc, extensions });
}

/** Highlights and wraps a file as its name suggests. */
export function languageOf(name: string): Extension {
  const language = new Compartment();
  const loader = ViewPlugin.define((view) => {
    // Highlighting is optional: the text is readable without it.
    const loading = LanguageDescription.matchFilename(languages, name)?.load();
    if (loading) quietly(loading.then((found) => view.dispatch({ effects: language.reconfigure(found) })));
    return {};
  });
  return [language.of([]), loader, isProse(name) ? EditorView.lineWrapping : []];
}

/** Prose wraps; code does not. */
function isProse(name: string): boolean {
  return /\.(txt|text|md|markdown|tex|rst|adoc|org)$|^[^.]+$/i.test(name);
}

const baseTheme = EditorView.theme({
  '&': { height: '100%', backgroundColor: 'var(--surface)', color: 'var(--text)', fontSize: '14px' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': {
    fontFamily: 'ui-monospace, SFMono-Regular, Menlo, Consolas, "Liberation Mono", monospace',
    lineHeight: '1.6',
  },
  '.cm-content': { padding: '16px 0 40vh', caretColor: 'var(--text)' },
  '.cm-line': { padding: '0 24px 0 12px' },
  '.cm-gutters': { border: '0', backgroundColor: 'var(--surface)', color: 'var(--soft)' },
  '.cm-lineNumbers .cm-gutterElement': { minWidth: '48px', padding: '0 4px 0 12px' },
  '.cm-activeLine, .cm-activeLineGutter': { backgroundColor: 'var(--accent-faint)' },
  '.cm-cursor': { borderLeftColor: 'var(--text)' },
  '&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground': {
    background: 'light-dark(#c4e4d9, #2b5a4b)',
  },
  '.cm-panels': { backgroundColor: 'var(--raised)', color: 'var(--text)' },
  '.cm-panels.cm-panels-bottom': { borderTop: '1px solid var(--line)' },
  '.cm-panel.cm-search': { padding: '12px 16px', font: '14px system-ui, sans-serif' },
  '.cm-textfield': {
    padding: '6px 10px',
    border: '1px solid var(--line)',
    borderRadius: '8px',
    backgroundColor: 'var(--surface)',
    color: 'var(--text)',
    fontSize: '14px',
  },
  '.cm-button': {
    padding: '6px 12px',
    border: '1px solid var(--line)',
    borderRadius: '8px',
    background: 'var(--surface)',
    color: 'var(--text)',
    fontSize: '14px',
    cursor: 'pointer',
  },
  '.cm-chunkButtons .cm-button': {
    margin: '0 0 0 6px',
    padding: '0 10px',
    border: '1px solid var(--line)',
    borderRadius: '6px',
    background: 'var(--surface)',
    color: 'var(--text)',
    font: '13px system-ui, sans-serif',
    lineHeight: '20px',
  },
  '.cm-tooltip': { border: '1px solid var(--line)', backgroundColor: 'var(--raised)' },
});

/** Read-only editors do not highlight the active line. */
const noActiveLine = EditorView.theme({
  '.cm-activeLine, .cm-activeLineGutter': { backgroundColor: 'transparent' },
});

/** Maps the editor's default colours to ours, for the light and dark themes. */
const COLOURS: Record<string, [string, string]> = {
  '#404740': ['#404740', '#a9b8b0'],
  '#708': ['#770088', '#c9a2e8'],
  '#219': ['#221199', '#9db4f2'],
  '#164': ['#116644', '#86cf9f'],
  '#a11': ['#aa1111', '#eea38f'],
  '#e40': ['#a83a00', '#f2a671'],
  '#00f': ['#1f4fc4', '#8fbdf0'],
  '#30a': ['#3300aa', '#b3a7f0'],
  '#085': ['#00704a', '#7fd1b5'],
  '#167': ['#116677', '#7cc7d4'],
  '#256': ['#225566', '#8cc5d6'],
  '#00c': ['#2338b5', '#a5b9f5'],
  '#940': ['#56665e', '#9aaba3'],
  '#f00': ['#b0281c', '#f49d93'],
};

const colours = HighlightStyle.define(
  defaultHighlightStyle.specs.map((spec) => {
    const known = COLOURS[spec['color'] as string];
    if (known !== undefined) return { ...spec, color: `light-dark(${known.join()})` };
    // Headings are already bold.
    return spec['fontWeight'] === undefined ? spec : { ...spec, textDecoration: 'none' };
  }),
);
