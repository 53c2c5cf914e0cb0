import { TextLayer, type PDFDocumentProxy, type PDFPageProxy } from 'pdfjs-dist';
import { useEffect, useEffectEvent, useRef, useState, type CSSProperties } from 'react';
import { quietly } from '../../../state/act';
import type { Match } from './FindBar';
import { markAll } from './marks';

/** The maximum canvas size in some browsers. */
const PIXELS_MAX = 16_000_000;

export interface Size {
  width: number;
  height: number;
}

interface Props {
  document: PDFDocumentProxy;
  number: number;
  scale: number;
  size: Size;
  /** Called when the page's actual size differs from the estimate. */
  onSize: (size: Size) => void;
  /** The current match of a search, on whichever page. */
  match: Match | undefined;
  /** Called with the current match's mark, each time that it is drawn. */
  onMarked: (mark: HTMLElement) => void;
}

/** One page: a canvas under a text layer for selection and screen readers. */
export function PdfPage({ document, number, scale, size, onSize, match, onMarked }: Props) {
  const canvasHost = useRef<HTMLDivElement>(null);
  const textLayer = useRef<HTMLDivElement>(null);
  const markHost = useRef<HTMLDivElement>(null);
  const [hasText, setHasText] = useState(false);
  const [page, setPage] = useState<PDFPageProxy>();
  const show = useEffectEvent((found: PDFPageProxy) => {
    const { width, height } = found.getViewport({ scale: 1 });
    if (width !== size.width || height !== size.height) onSize({ width, height });
    setPage(found);
  });
  useEffect(() => {
    let isCurrent = true;
    // If this fails, the page stays blank.
    quietly(
      document.getPage(number).then((found) => {
        if (isCurrent) show(found);
      }),
    );
    return () => {
      isCurrent = false;
    };
  }, [document, number]);

  useEffect(() => {
    if (page === undefined) return undefined;
    const canvas = window.document.createElement('canvas');
    const { width, height } = page.getViewport({ scale });
    const ratio = Math.min(devicePixelRatio, Math.sqrt(PIXELS_MAX / (width * height)));
    const viewport = page.getViewport({ scale: scale * ratio });
    [canvas.width, canvas.height] = [Math.round(viewport.width), Math.round(viewport.height)];
    const task = page.render({ canvas, viewport });
    // Keep the previous rendering until this one is ready.
    quietly(task.promise.then(() => canvasHost.current?.replaceChildren(canvas)));
    return () => task.cancel();
  }, [page, scale]);

  useEffect(() => {
    const container = textLayer.current;
    if (page === undefined || container === null) return undefined;
    const layer = new TextLayer({
      textContentSource: page.streamTextContent(),
      container,
      // The scale only affects measuring. At exactly 30 pixels, pdf.js measures with the wrong font.
      viewport: page.getViewport({ scale: 1.001 }),
    });
    quietly(layer.render().then(() => setHasText(true)));
    return () => {
      layer.cancel();
      container.replaceChildren();
    };
  }, [page]);

  const reportMark = useEffectEvent(onMarked);
  useEffect(() => {
    const [layer, host] = [textLayer.current, markHost.current];
    if (!hasText || match === undefined || layer === null || host === null) return undefined;
    for (const mark of markAll(layer, match.query, match.page === number - 1 ? match.index : undefined))
      host.append(mark);
    const current = host.querySelector<HTMLElement>('[data-current]');
    if (current !== null) reportMark(current);
    return () => host.replaceChildren();
  }, [hasText, match, number]);

  const style: CSSProperties & { '--total-scale-factor': number } = {
    width: size.width * scale,
    height: size.height * scale,
    '--total-scale-factor': scale,
  };
  return (
    <div className="pdf-page" style={style}>
      <div ref={canvasHost} />
      <div ref={markHost} className="pdf-marks" aria-hidden />
      <div ref={textLayer} className="pdf-text-layer" />
    </div>
  );
}
