/** Makes Markdown look like a document while it is edited. It only decorates, and changes no text unasked. */
import { markdown, markdownLanguage } from '@codemirror/lang-markdown';
import { syntaxTree } from '@codemirror/language';
import { languages } from '@codemirror/language-data';
import { Prec, type Extension } from '@codemirror/state';
import { Decoration, EditorView, keymap, ViewPlugin } from '@codemirror/view';
import { contentAddress } from '../../../api/files';
import { addressOf } from '../../../places/address';
import type { Place } from '../../../places/place';
import { anchorIn } from '../text/anchors';
import { resolve } from '../text/markdown';
import { Decorator, type Addresses } from './Decorator';
import { documentTheme } from './documentTheme';
import { embeddedPictures } from './embedded';
import { bold, italic, newLine, type Format } from './formatting';
import { goToHeading } from './headings';

/** Applies a format; returns whether it did. */
export function applyFormat(view: EditorView, format: Format): boolean {
  const spec = view.state.readOnly ? undefined : format(view.state);
  if (spec) view.dispatch(view.state.update(spec, { scrollIntoView: true, userEvent: 'input' }));
  return spec !== undefined;
}

/** `folder` returns where the file is now. */
export function asDocument(folder: () => Place): Extension {
  const keys = Object.entries({ Enter: newLine, 'Mod-b': bold, 'Mod-i': italic });
  return [
    // The language without its helpers, which close tags and renumber lists.
    markdown({ base: markdownLanguage, codeLanguages: languages }).language,
    Prec.high(keymap.of(keys.map(([key, format]) => ({ key, run: (view) => applyFormat(view, format) })))),
    decorations(addressesIn(folder)),
    embeddedPictures,
    openLinks,
    Prec.high(documentTheme),
    EditorView.contentAttributes.of({ spellcheck: 'true', autocorrect: 'on', autocapitalize: 'sentences' }),
  ];
}

function addressesIn(folder: () => Place): Addresses {
  return {
    link(written) {
      if (/^(#|https?:|mailto:)/i.test(written)) return written;
      if (/^www\./i.test(written)) return `https://${written}`;
      const place = /^[^/]+@/.test(written) ? undefined : resolve(folder(), written);
      return place && addressOf({ view: 'preview', place });
    },
    image(written) {
      const place = resolve(folder(), written);
      return place && contentAddress(place, false);
    },
  };
}

function decorations(addresses: Addresses): Extension {
  const compute = ({ state, hasFocus, viewport }: EditorView) => {
    const { ranges, cells } = new Decorator(state, hasFocus && !state.readOnly, addresses).decorate(viewport);
    return { inner: Decoration.set(ranges, true), outer: Decoration.set(cells, true) };
  };
  return ViewPlugin.define(
    (view) => ({
      ...compute(view),
      update({ state, startState, docChanged, selectionSet, viewportChanged, focusChanged }) {
        const isReparsed =
          syntaxTree(state) !== syntaxTree(startState) || state.readOnly !== startState.readOnly;
        if (docChanged || selectionSet || viewportChanged || focusChanged || isReparsed)
          Object.assign(this, compute(view));
      },
    }),
    {
      decorations: ({ inner }) => inner,
      provide: (plugin) =>
        EditorView.outerDecorations.of((view) => view.plugin(plugin)?.outer ?? Decoration.none),
    },
  );
}

/** In editable text a click places the cursor, so following a link takes Ctrl or Cmd. */
const openLinks = EditorView.domEventHandlers({
  mousedown({ target, button, ctrlKey, metaKey }, view) {
    const link = (target as Element).closest('a');
    if (link === null || button !== 0 || !(ctrlKey || metaKey || view.state.readOnly)) return false;
    const address = link.getAttribute('href') ?? '';
    if (address.startsWith('#')) goToHeading(view, anchorIn(address));
    else window.open(link.href, '_blank', 'noopener,noreferrer');
    return true;
  },
  // The browser would open a heading of this note in another tab.
  click: ({ target }) => (target as Element).closest('a[href^="#"]') !== null,
});
