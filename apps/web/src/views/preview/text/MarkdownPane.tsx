import { useLayoutEffect, useRef } from 'react';
import { parentOf, type Place } from '../../../places/place';
import { render } from './markdown';
import './markdown.css';

/** Rendered Markdown. */
export function MarkdownPane({ place, text }: { place: Place; text: string }) {
  const page = useRef<HTMLElement>(null);
  const { link, ns, path } = place;
  useLayoutEffect(() => {
    const file = { path, ...(link !== undefined && { link }), ...(ns !== undefined && { ns }) };
    page.current?.replaceChildren(render(text, parentOf(file)));
  }, [text, link, ns, path]);
  return (
    <div className="markdown" tabIndex={0}>
      <article ref={page} />
    </div>
  );
}
