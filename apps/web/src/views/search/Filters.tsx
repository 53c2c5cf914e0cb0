import { useQuery } from '@tanstack/react-query';
import { fetchShared } from '../../api/sharing';
import { HOME, isSame, nameOf, type Place } from '../../places/place';
import { FILTERS, hasFilter, NO_TERMS, type Filter, type FilterValue, type Terms } from '../../places/terms';
import { keys } from '../../state/keys';
import { useSession } from '../../state/session';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { t } from '../../words/words';

type Fixed = Exclude<Filter, 'scope'>;

const LABELS: { [Name in Fixed]: Record<FilterValue<Name> | '' | 'label', string> } = {
  kind: {
    label: t('Type'),
    '': t('Any type'),
    folder: t('Folders'),
    document: t('Documents'),
    spreadsheet: t('Spreadsheets'),
    presentation: t('Presentations'),
    pdf: 'PDF',
    image: t('Images'),
    video: t('Videos'),
    audio: t('Audio'),
    archive: t('Archives'),
    code: t('Source code'),
    other: t('Other files'),
  },
  time: {
    label: t('Changed'),
    '': t('Any time'),
    day: t('Past 24 hours'),
    week: t('Past week'),
    month: t('Past month'),
    year: t('Past year'),
    older: t('Over a year ago'),
  },
  size: {
    label: t('Size'),
    '': t('Any size'),
    small: t('Under 1 MB'),
    medium: t('1 to 100 MB'),
    large: t('100 MB to 1 GB'),
    huge: t('Over 1 GB'),
  },
  access: { label: t('Sharing'), '': t('Shared or not'), shared: t('Shared'), private: t('Private') },
};

interface Props {
  terms: Terms;
  folder: Place;
  onChange: (change: Partial<Terms>) => void;
}

/** The filters of a search. */
export function Filters({ terms, folder, onChange }: Props) {
  const { login } = useSession();
  const shared = useQuery({ queryKey: keys.shared, queryFn: fetchShared }).data ?? [];
  const owners = new Set(
    [terms.owner, ...shared.map(({ owner }) => owner)].filter((who) => who && who !== login),
  );
  const nameOfOwner = (who: string) => shared.find(({ owner }) => owner === who)?.owner_name || who;
  const folderName = nameOf(folder) || (shared.find(({ ns }) => ns === folder.ns)?.name ?? t('My files'));
  const choice = (name: keyof Terms, label: string, choices: (readonly [string, string])[]) => (
    <div data-set={terms[name] !== '' || undefined}>
      <Choice
        label={label}
        isLabelVisible={false}
        value={terms[name]}
        choices={choices}
        onChoose={(value) => onChange({ [name]: value })}
      />
    </div>
  );
  const fixed = (name: Fixed) => {
    const labels: Record<string, string> = LABELS[name];
    const choices = ['', ...FILTERS[name]].map((value) => [value, labels[value] ?? value] as const);
    return choice(name, LABELS[name].label, choices);
  };
  return (
    <div className="finder-filters" role="group" aria-label={t('Filters')}>
      {(!isSame(folder, HOME) || terms.scope !== '') &&
        choice('scope', t('Where'), [
          ['', t('Everywhere')],
          ['folder', t('In {folder}', { folder: quoted(folderName) })],
        ])}
      {fixed('kind')}
      {choice('owner', t('Owner'), [
        ['', t('Any owner')],
        [login, t('Owned by me')],
        ...[...owners].sort().map((who) => [who, nameOfOwner(who)] as const),
      ])}
      {fixed('time')}
      {fixed('size')}
      {fixed('access')}
      {hasFilter(terms) && (
        <Button variant="quiet" onClick={() => onChange({ ...NO_TERMS, q: terms.q })}>
          {t('Clear filters')}
        </Button>
      )}
    </div>
  );
}
