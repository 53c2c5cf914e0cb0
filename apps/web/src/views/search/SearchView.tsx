import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { Search, SearchX } from 'lucide-react';
import { useEffect, useEffectEvent, useState, type KeyboardEvent } from 'react';
import { Problem } from '../../api/problem';
import { fetchMatches, HIT_COUNT_MAX } from '../../api/search';
import type { Matches } from '../../api/schema';
import type { Place } from '../../places/place';
import { replaceView } from '../../places/router';
import { hasFilter, writeTerms, type Terms } from '../../places/terms';
import { keys } from '../../state/keys';
import { useListedFiles } from '../../state/listed';
import { useTitle } from '../../state/site';
import { Button } from '../../ui/Button';
import { Input } from '../../ui/Input';
import { Empty, Failed, Loading } from '../../ui/States';
import { counted, t } from '../../words/words';
import { DeletedHit } from './DeletedHit';
import { Filters } from './Filters';
import { Hit } from './Hit';
import { SharedFileHit } from './SharedFileHit';
import './search.css';

/** A pause in typing of this many milliseconds starts a search. */
const TYPING_PAUSE = 120;
/** While files are being indexed, the search repeats at this interval. */
const INDEXING_PERIOD = 2000;
const FIRST_HIT_COUNT = 20;
/** Keeps a query in any writing system within the server's limit of 1,024 bytes. */
const TEXT_LENGTH_MAX = 340;
const IN_TRASH = /(^|\s)in:trash(\s|$)/i;

/** Search by name and text. `folder` is where the user came from. */
export function SearchView({ terms, folder }: { terms: Terms; folder: Place }) {
  const [draft, setDraft] = useState<string>();
  const text = draft ?? terms.q;
  const search = (change: Partial<Terms> = {}) => {
    replaceView({ view: 'search', folder, terms: { ...terms, q: text, ...change } });
    setDraft(undefined);
  };
  const onPause = useEffectEvent(search);
  useEffect(() => {
    const timer = draft === undefined ? undefined : setTimeout(() => onPause(), TYPING_PAUSE);
    return () => clearTimeout(timer);
  }, [draft]);
  useTitle(t('Search'));
  const { matches, showMore } = useMatches(terms, folder);
  const found = matches.error ? undefined : matches.data;
  const files = [...(found?.hits ?? []), ...(found?.partial ?? [])].filter(
    ({ entry }) => entry.kind === 'file',
  );
  useListedFiles(files.map(({ ns, path }) => ({ ns, path })));
  const isInTrash = IN_TRASH.test(terms.q);
  const isEmpty =
    found && found.hits.length + found.partial.length + found.trash.length + found.shared_files.length === 0;
  return (
    <div className="page finder" onKeyDown={moveFocus}>
      <h1>{t('Search')}</h1>
      <div role="search">
        <label className="finder-box">
          <Search aria-hidden />
          <Input
            type="search"
            value={text}
            aria-label={t('Search names and text')}
            placeholder={t('Search names and text')}
            maxLength={TEXT_LENGTH_MAX}
            autoFocus
            autoCapitalize="none"
            spellCheck={false}
            onChange={(event) => setDraft(event.target.value)}
          />
        </label>
        <Filters terms={terms} folder={folder} onChange={search} />
      </div>
      <p className="finder-status soft" role="status">
        {found && <span>{summaryOf(found, terms)}</span>}
        {found && found.indexing !== null && (
          <span>{t('Still indexing: {percent}%', { percent: found.indexing })}</span>
        )}
        {found && found.incomplete_files > 0 && (
          <span>
            {t('Not fully searchable: {files}', { files: counted(found.incomplete_files, 'file') })}
          </span>
        )}
      </p>
      {matches.isPending && <Loading />}
      {matches.error instanceof Problem && matches.error.code === 'invalid' ? (
        <Empty icon={<SearchX />} title={t('This search is not possible')}>
          {matches.error.detail}
        </Empty>
      ) : (
        matches.error && <Failed error={matches.error} onRetry={matches.refetch} />
      )}
      {isEmpty && (
        <Empty icon={<SearchX />} title={t('No results')}>
          {hasFilter(terms) ? t('Try other words or fewer filters.') : t('Try other words.')}
          <p>{t('New files, above all scans, can take a while to be found.')}</p>
        </Empty>
      )}
      <ul className="hits" aria-label={t('Search results')} aria-busy={matches.isPlaceholderData}>
        {found?.hits.map((hit) => (
          <Hit key={`${hit.ns ?? ''}:${hit.path}`} hit={hit} />
        ))}
        {found?.shared_files.map((match) => (
          <SharedFileHit key={match.link} match={match} />
        ))}
        {found?.trash.map((match) => (
          <DeletedHit
            key={`${match.entry.id}:${match.time}`}
            match={match}
            ns={terms.scope ? folder.ns : undefined}
          />
        ))}
      </ul>
      {found && found.partial.length > 0 && (
        <>
          <h2 className="finder-partial">{t('With only some of the words')}</h2>
          <ul className="hits" aria-label={t('With only some of the words')}>
            {found.partial.map((hit) => (
              <Hit key={`${hit.ns ?? ''}:${hit.path}`} hit={hit} />
            ))}
          </ul>
        </>
      )}
      {found?.more && showMore && <Button onClick={showMore}>{t('Show more')}</Button>}
      {(found?.more === false || found?.hits.length === 0) && !isInTrash && terms.q.trim() !== '' && (
        <Button onClick={() => search({ q: `${text.trim()} in:trash` })}>{t('Search the trash')}</Button>
      )}
    </div>
  );
}

/** Each search has its own key, so an earlier one is cancelled and its answer is never shown. */
function useMatches(terms: Terms, folder: Place) {
  const key = JSON.stringify([writeTerms(terms), folder.ns, folder.path]);
  const [wanted, want] = useState({ key, limit: FIRST_HIT_COUNT });
  const limit = wanted.key === key ? wanted.limit : FIRST_HIT_COUNT;
  const matches = useQuery({
    queryKey: keys.search(key, limit),
    queryFn: ({ signal }) => fetchMatches(terms, folder, limit, signal),
    placeholderData: keepPreviousData,
    refetchInterval: ({ state }) => typeof state.data?.indexing === 'number' && INDEXING_PERIOD,
    // Old results may show files that have been unshared since.
    gcTime: 0,
  });
  const showMore = () => want({ key, limit: Math.min(3 * limit, HIT_COUNT_MAX) });
  return { matches, showMore: limit < HIT_COUNT_MAX ? showMore : undefined };
}

function summaryOf({ hits, partial, trash, shared_files, more }: Matches, terms: Terms): string {
  if (terms.q.trim() === '' && !hasFilter(terms)) return t('Recently changed');
  const count = hits.length + shared_files.length + trash.length;
  if (count === 0 && partial.length > 0) return t('Nothing has all the words');
  const results = counted(count, 'result');
  return more ? t('The first {results}', { results }) : results;
}

/** The up and down arrows move between the search box and the results. */
function moveFocus(event: KeyboardEvent<HTMLElement>) {
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  const stops = [...event.currentTarget.querySelectorAll<HTMLElement>('input, .hit-name')];
  const index = stops.indexOf(event.target as HTMLElement);
  // An input method uses the arrows to choose characters.
  if (step === undefined || index < 0 || event.nativeEvent.isComposing) return;
  event.preventDefault();
  stops[index + step]?.focus();
}
