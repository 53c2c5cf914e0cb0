import { ChevronDown, ChevronUp, X } from 'lucide-react';
import type { PDFDocumentProxy } from 'pdfjs-dist';
import { useEffect, useEffectEvent, useState, type KeyboardEvent, type Ref } from 'react';
import { act } from '../../../state/act';
import { IconButton } from '../../../ui/Button';
import { Input } from '../../../ui/Input';
import { t } from '../../../words/words';
import { findIn } from './find';

/** One occurrence of the query. Both numbers count from 0. */
export interface Match {
  query: string;
  page: number;
  /** Among those on its page. */
  index: number;
}

interface Props {
  document: PDFDocumentProxy;
  onMatch: (match: Match | undefined) => void;
  onClose: () => void;
  ref: Ref<HTMLInputElement>;
}

/** Searches the whole document. The browser's own search sees only the pages that are rendered. */
export function FindBar({ document, onMatch, onClose, ref }: Props) {
  const [query, setQuery] = useState('');
  const [found, setFound] = useState<{ query: string; matches: Match[] }>();
  const [position, setPosition] = useState(0);
  const finish = useEffectEvent((matches: Match[]) => {
    setFound({ query, matches });
    setPosition(0);
    onMatch(matches[0]);
  });
  useEffect(() => {
    const stop = new AbortController();
    act(() =>
      findAll(document, query, stop.signal).then((matches) => {
        if (!stop.signal.aborted) finish(matches);
      }),
    );
    return () => stop.abort();
  }, [document, query]);

  const matches = found?.query === query ? found.matches : undefined;
  const step = (by: number) => {
    if (!matches?.length) return;
    const next = (position + by + matches.length) % matches.length;
    setPosition(next);
    onMatch(matches[next]);
  };
  const onKey = (event: KeyboardEvent) => {
    if (event.key === 'Escape') onClose();
    else if (event.key === 'Enter' && event.target instanceof HTMLInputElement) step(event.shiftKey ? -1 : 1);
    else return;
    event.preventDefault();
    event.stopPropagation();
  };
  return (
    <div className="pdf-find" role="search" onKeyDown={onKey}>
      <Input
        ref={ref}
        aria-label={t('Find in this document')}
        placeholder={t('Find in this document')}
        value={query}
        onChange={({ target }) => setQuery(target.value)}
        autoFocus
      />
      <span className="soft" role="status">
        {query !== '' && describe(position, matches?.length)}
      </span>
      <IconButton label={t('Previous match')} onClick={() => step(-1)}>
        <ChevronUp />
      </IconButton>
      <IconButton label={t('Next match')} onClick={() => step(1)}>
        <ChevronDown />
      </IconButton>
      <IconButton label={t('Close search')} onClick={onClose}>
        <X />
      </IconButton>
    </div>
  );
}

function describe(position: number, count: number | undefined): string {
  if (count === undefined) return '…';
  return count === 0 ? t('No matches found.') : t('{index} of {count}', { index: position + 1, count });
}

async function findAll(document: PDFDocumentProxy, query: string, signal: AbortSignal): Promise<Match[]> {
  const matches: Match[] = [];
  for (let page = 0; page < document.numPages && query !== '' && !signal.aborted; page++) {
    // A damaged page has no text.
    const pieces = await readPieces(document, page).catch(() => []);
    for (const index of findIn(pieces, query).keys()) matches.push({ query, page, index });
  }
  return matches;
}

/** `getTextContent` iterates over a stream, which Safari cannot. */
async function readPieces(document: PDFDocumentProxy, page: number): Promise<string[]> {
  const stream = (await document.getPage(page + 1)).streamTextContent();
  const reader = (stream as ReadableStream<{ items: { str?: string }[] }>).getReader();
  const pieces = [];
  for (let read = await reader.read(); !read.done; read = await reader.read())
    pieces.push(...read.value.items.map(({ str = '' }) => str));
  return pieces;
}
