import { useImperativeHandle, useLayoutEffect, useRef, type MouseEvent, type Ref } from 'react';
import { parentOf, type Place } from '../../../places/place';
import { render } from './markdown';
import './markdown.css';

const ID_PREFIX = 'heading-';

export interface Headings {
  goToHeading(anchor: string): void;
}

/** Rendered Markdown. */
export function MarkdownPane({ place, text, ref }: { place: Place; text: string; ref?: Ref<Headings> }) {
  const page = useRef<HTMLElement>(null);
  const { link, ns, path } = place;
  useLayoutEffect(() => {
    const file = { path, ...(link !== undefined && { link }), ...(ns !== undefined && { ns }) };
    page.current?.replaceChildren(render(text, parentOf(file), ID_PREFIX));
  }, [text, link, ns, path]);
  useImperativeHandle(ref, () => ({ goToHeading: (anchor) => scrollTo(ID_PREFIX + anchor) }), []);
  return (
    <div className="markdown" tabIndex={0}>
      <article ref={page} onClick={followWithin} />
    </div>
  );
}

/** The page's address stays as it is, so that going back still leaves the file. */
function followWithin(event: MouseEvent) {
  const address = (event.target as Element).closest('a')?.getAttribute('href');
  if (!address?.startsWith('#')) return;
  event.preventDefault();
  scrollTo(address.slice(1));
}

function scrollTo(id: string) {
  document.getElementById(id)?.scrollIntoView();
}
