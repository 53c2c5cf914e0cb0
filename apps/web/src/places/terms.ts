/** The values that each search filter offers. */
export const FILTERS = {
  kind: [
    'folder',
    'document',
    'spreadsheet',
    'presentation',
    'pdf',
    'image',
    'video',
    'audio',
    'archive',
    'code',
    'other',
  ],
  time: ['day', 'week', 'month', 'year', 'older'],
  size: ['small', 'medium', 'large', 'huge'],
  access: ['shared', 'private'],
  scope: ['folder'],
} as const;

export type Filter = keyof typeof FILTERS;
export type FilterValue<Name extends Filter> = (typeof FILTERS)[Name][number];

/** A search as it appears in the URL. An empty value means no filter. */
export type Terms = { q: string; owner: string } & { [Name in Filter]: FilterValue<Name> | '' };

export const NO_TERMS: Terms = { q: '', owner: '', kind: '', time: '', size: '', access: '', scope: '' };

/** The query part of a URL, with its `?`. */
export function writeTerms(terms: Terms): string {
  const text = new URLSearchParams(Object.entries(terms).filter(([, value]) => value !== '')).toString();
  return text && `?${text}`;
}

/** Unknown parameters and values are ignored. */
export function readTerms(query: string): Terms {
  const pairs = new URLSearchParams(query);
  const read = <Name extends Filter>(name: Name) => {
    const offered: readonly FilterValue<Name>[] = FILTERS[name];
    return offered.find((value) => value === pairs.get(name)) ?? '';
  };
  return {
    q: pairs.get('q') ?? '',
    owner: pairs.get('owner') ?? '',
    kind: read('kind'),
    time: read('time'),
    size: read('size'),
    access: read('access'),
    scope: read('scope'),
  };
}

export function hasFilter(terms: Terms): boolean {
  return writeTerms({ ...terms, q: '' }) !== '';
}
