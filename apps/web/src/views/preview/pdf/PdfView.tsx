import { useVirtualizer } from '@tanstack/react-virtual';
import { Printer, TextSearch, ZoomIn, ZoomOut } from 'lucide-react';
import type { PDFDocumentProxy } from 'pdfjs-dist';
import { useEffect, useEffectEvent, useLayoutEffect, useRef, useState } from 'react';
import { IconButton } from '../../../ui/Button';
import { Loading } from '../../../ui/States';
import { t } from '../../../words/words';
import { Tools } from '../Tools';
import { useKeys } from '../useKeys';
import { FindBar, type Match } from './FindBar';
import { PageNumber } from './PageNumber';
import { Password } from './Password';
import { PdfPage, type Size } from './PdfPage';
import { useDocument } from './useDocument';
import './pdf.css';

interface Props {
  name: string;
  address: string;
  /** Called when the document cannot be parsed. */
  onUnreadable: () => void;
}

export default function PdfView({ name, address, onUnreadable }: Props) {
  const state = useDocument(address, onUnreadable);
  if (state?.submitPassword) return <Password isWrong={state.isWrong} onPassword={state.submitPassword} />;
  return state?.document ? <Pages name={name} address={address} {...state} /> : <Loading />;
}

const [STEP, ZOOM_MIN, ZOOM_MAX] = [1.25, 0.25, 6];
const GAP = 16;
/** Roughly the width of a physical sheet of paper. */
const WIDTH_MAX = 900;

interface PagesProps {
  name: string;
  address: string;
  document: PDFDocumentProxy;
  /** The first page's size, assumed for other pages until they are rendered. */
  size: Size;
}

/** A vertical list of all pages. Only visible pages are rendered. */
function Pages({ name, address, document, size }: PagesProps) {
  const box = useRef<HTMLDivElement>(null);
  const list = useRef<HTMLDivElement>(null);
  const [availableWidth, setAvailableWidth] = useState(0);
  const [zoom, setZoom] = useState(1);
  /** Sizes of the pages that differ from the first. */
  const [sizes, setSizes] = useState<ReadonlyMap<number, Size>>(new Map());
  const scale = (Math.min(availableWidth - 2 * GAP, WIDTH_MAX) / size.width) * zoom;
  const pages = useVirtualizer({
    count: availableWidth > 0 ? document.numPages : 0,
    getScrollElement: () => box.current,
    estimateSize: (index) => (sizes.get(index) ?? size).height * scale + GAP,
    overscan: 1,
  });
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setAvailableWidth(entry?.contentRect.width ?? 0));
    if (box.current) observer.observe(box.current);
    return () => observer.disconnect();
  }, []);
  // Preserve the scroll position when zooming.
  const renderedScale = useRef(scale);
  useLayoutEffect(() => {
    const ratio = scale / renderedScale.current;
    renderedScale.current = scale;
    pages.measure();
    if (box.current === null || list.current === null || !(ratio > 0 && Number.isFinite(ratio))) return;
    list.current.style.height = `${pages.getTotalSize()}px`;
    box.current.scrollTop *= ratio;
  }, [scale, sizes, pages]);

  const zoomBy = (factor: number) =>
    setZoom((before) => Math.min(Math.max(before * factor, ZOOM_MIN), ZOOM_MAX));
  const enlarge = () => zoomBy(STEP);
  const reduce = () => zoomBy(1 / STEP);
  useKeys({ '+': enlarge, '=': enlarge, '-': reduce, '0': () => setZoom(1) });

  const findField = useRef<HTMLInputElement>(null);
  const [isFinding, setFinding] = useState(false);
  const [match, setMatch] = useState<Match>();
  /** A match is scrolled to once, not whenever its page comes back into view. */
  const isRevealed = useRef(false);
  const find = () => {
    setFinding(true);
    findField.current?.select();
  };
  useFindKey(find);
  const showMatch = (next: Match | undefined) => {
    isRevealed.current = false;
    setMatch(next && { ...next });
    const isRendered = pages.getVirtualItems().some(({ index }) => index === next?.page);
    const [offset] = (next && pages.getOffsetForIndex(next.page, 'start')) ?? [];
    if (!isRendered && offset !== undefined) box.current?.scrollTo({ top: offset });
  };
  const reveal = (mark: HTMLElement) => {
    if (!isRevealed.current) mark.scrollIntoView({ block: 'center', inline: 'nearest' });
    isRevealed.current = true;
  };
  const endFinding = () => {
    setFinding(false);
    setMatch(undefined);
    box.current?.focus();
  };

  const middle = (pages.scrollOffset ?? 0) + (box.current?.clientHeight ?? 0) / 2;
  const current = pages.getVirtualItems().findLast(({ start }) => start <= middle)?.index ?? 0;
  return (
    <>
      {isFinding && <FindBar ref={findField} document={document} onMatch={showMatch} onClose={endFinding} />}
      <div
        ref={box}
        className="pdf"
        role="document"
        tabIndex={0}
        aria-label={name}
        data-moves={zoom > 1 || undefined}
      >
        <Tools>
          <PageNumber
            page={current + 1}
            count={document.numPages}
            onPage={(page) => pages.scrollToIndex(page - 1, { align: 'start' })}
          />
          <IconButton label={t('Find in this document')} onClick={find}>
            <TextSearch />
          </IconButton>
          <IconButton label={t('Zoom out')} className="preview-wide" onClick={reduce}>
            <ZoomOut />
          </IconButton>
          <IconButton label={t('Zoom in')} className="preview-wide" onClick={enlarge}>
            <ZoomIn />
          </IconButton>
          <a
            className="icon-button preview-wide"
            href={address}
            target="_blank"
            rel="noopener"
            title={t('Open in a new tab to print')}
            aria-label={t('Open in a new tab to print')}
          >
            <Printer />
          </a>
        </Tools>
        <div
          ref={list}
          className="pdf-pages"
          style={{ height: pages.getTotalSize(), minWidth: size.width * scale }}
        >
          {pages.getVirtualItems().map(({ index, start }) => (
            <div key={index} className="pdf-place" style={{ transform: `translateY(${start}px)` }}>
              <PdfPage
                document={document}
                number={index + 1}
                scale={scale}
                size={sizes.get(index) ?? size}
                match={match}
                onMarked={reveal}
                onSize={(found) => setSizes((known) => new Map(known).set(index, found))}
              />
            </div>
          ))}
        </div>
      </div>
    </>
  );
}

/** Takes over the browser's search shortcut, except in a dialog. */
function useFindKey(find: () => void) {
  const onKey = useEffectEvent((event: KeyboardEvent) => {
    if (event.key.toLowerCase() !== 'f' || !(event.ctrlKey || event.metaKey) || event.altKey) return;
    if (event.target instanceof Element && event.target.closest('.dialog') !== null) return;
    event.preventDefault();
    find();
  });
  useEffect(() => {
    window.addEventListener('keydown', onKey);
    return () => window.removeEventListener('keydown', onKey);
  }, []);
}
