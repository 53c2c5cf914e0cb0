import DOMPurify from 'dompurify';
import { marked } from 'marked';
import { contentAddress } from '../../../api/files';
import { addressOf } from '../../../places/address';
import { withPath, namesOf, type Place } from '../../../places/place';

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

/** Renders Markdown to DOM nodes. Images resolve to stored files, and links open in a new tab. */
export function render(text: string, folder: Place): DocumentFragment {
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
    const place = resolve(folder, image.getAttribute('src') ?? '');
    if (place === undefined) image.replaceWith(image.alt);
    else image.src = contentAddress(place, false);
  }
  for (const link of fragment.querySelectorAll<HTMLAnchorElement>('a[href]')) {
    const href = link.getAttribute('href') ?? '';
    const place = resolve(folder, href);
    if (href.startsWith('#')) link.removeAttribute('href');
    else if (place !== undefined) link.href = addressOf({ view: 'preview', place });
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
