import DOMPurify from 'dompurify';
import { marked } from 'marked';
import { contentAddress } from '../../../api/files';
import { addressOf } from '../../../places/address';
import { withPath, namesOf, type Place } from '../../../places/place';
import { anchorIn, anchorsOf } from './anchors';

/** Sanitizer rules: no active content, no imitation of the app's UI, no external resources. */
const RULES = {
  USE_PROFILES: { html: true },
  FORBID_TAGS: [
    'style',
    'form',
    'button',
    'select',
    'textarea',
    'picture',
    'source',
    'video',
    'audio',
    'map',
    'dialog',
  ],
  FORBID_ATTR: ['style', 'class', 'id', 'name', 'srcset', 'background', 'usemap', 'popover', 'tabindex'],
};

/**
 * Renders Markdown to DOM nodes. Images are embedded or resolve to stored files, and links to anything but a heading
 * open in a new tab. A heading's id is its anchor after `idPrefix`, so that a text cannot take an id of the app's.
 */
export function render(text: string, folder: Place, idPrefix: string): DocumentFragment {
  const fragment =
    DOMPurify.sanitize(withoutActiveContent(marked.parse(text, { async: false, gfm: true })), {
      ...RULES,
      RETURN_DOM_FRAGMENT: true,
    }) ?? new DocumentFragment();
  for (const box of fragment.querySelectorAll('input')) {
    if (box.type === 'checkbox') box.ariaLabel = box.closest('li')?.textContent.trim() ?? '';
    else box.remove();
  }
  for (const image of fragment.querySelectorAll('img')) {
    const source = image.getAttribute('src') ?? '';
    if (source.startsWith('data:image/')) continue;
    const place = resolve(folder, source);
    if (place === undefined) image.replaceWith(image.alt);
    else image.src = contentAddress(place, false);
  }
  const headings = [...fragment.querySelectorAll('h1, h2, h3, h4, h5, h6')];
  const anchors = anchorsOf(headings.map(({ textContent }) => textContent));
  for (const [index, heading] of headings.entries()) heading.id = idPrefix + (anchors[index] ?? '');
  for (const link of fragment.querySelectorAll<HTMLAnchorElement>('a[href]')) {
    const href = link.getAttribute('href') ?? '';
    if (href.startsWith('#')) {
      link.setAttribute('href', `#${idPrefix}${anchorIn(href)}`);
      continue;
    }
    const place = resolve(folder, href);
    if (place !== undefined) link.href = addressOf({ view: 'preview', place });
    link.target = '_blank';
    link.rel = 'noopener noreferrer';
  }
  return fragment;
}

/** Strips markup that browsers warn about while parsing, even though it never reaches the page. */
function withoutActiveContent(markup: string): string {
  return markup.replace(/<[a-z][^>]*>/gi, (tag) => tag.replace(/[\s/"'](on\w+|style)(?=\s*=)/gi, ' data-$1'));
}

/** Resolves a link relative to `folder`; `undefined` if it is external. */
export function resolve(folder: Place, address: string): Place | undefined {
  try {
    const here = `http://here/${namesOf(folder).map(encodeURIComponent).join('/')}/`;
    const { host, pathname } = new URL(address, here);
    const names = pathname.split('/').map(decodeURIComponent);
    return host === 'here'
      ? withPath(
          folder,
          names.filter((name) => name !== ''),
        )
      : undefined;
  } catch {
    return undefined;
  }
}
