import { useEffect, useEffectEvent } from 'react';
import { parentOf, type Place } from '../../../places/place';
import { render } from './markdown';
import './markdown.css';
import './print.css';

/** Prints a whole text instead of the page, which has only the lines that are in view. */
export function usePrinting(place: Place, isMarkdown: boolean, read: () => string) {
  const draw = useEffectEvent(() =>
    isMarkdown
      ? render(read(), parentOf(place), 'printed-')
      : Object.assign(document.createElement('pre'), { textContent: read() }),
  );
  useEffect(() => {
    const sheet = Object.assign(document.createElement('div'), { className: 'printed markdown' });
    const show = () => document.body.appendChild(sheet).replaceChildren(draw());
    const hide = () => sheet.remove();
    const ended = new AbortController();
    window.addEventListener('beforeprint', show, { signal: ended.signal });
    window.addEventListener('afterprint', hide, { signal: ended.signal });
    return () => {
      ended.abort();
      hide();
    };
  }, []);
}
