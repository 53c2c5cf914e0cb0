import { findIn } from './find';

/** Covers each occurrence in a page's text layer with a mark, which scales with the page. */
export function markAll(layer: HTMLElement, query: string, current: number | undefined): HTMLElement[] {
  const nodes: Node[] = [];
  const walker = document.createTreeWalker(layer, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) nodes.push(walker.currentNode);
  const page = (layer.parentElement ?? layer).getBoundingClientRect();
  const pieces = nodes.map(({ textContent }) => textContent ?? '');
  return findIn(pieces, query).flatMap(({ start, end }, index) =>
    nodes.slice(start[0], end[0] + 1).map((node, offset) => {
      const range = new Range();
      range.selectNodeContents(node);
      if (offset === 0) range.setStart(node, start[1]);
      if (offset === end[0] - start[0]) range.setEnd(node, end[1]);
      const box = range.getBoundingClientRect();
      const mark = document.createElement('mark');
      mark.toggleAttribute('data-current', index === current);
      Object.assign(mark.style, {
        left: `${(100 * (box.left - page.left)) / page.width}%`,
        top: `${(100 * (box.top - page.top)) / page.height}%`,
        width: `${(100 * box.width) / page.width}%`,
        height: `${(100 * box.height) / page.height}%`,
      });
      return mark;
    }),
  );
}
