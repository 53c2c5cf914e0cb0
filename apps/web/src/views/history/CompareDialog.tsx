import { useQuery } from '@tanstack/react-query';
import { ArrowRight, FileQuestion } from 'lucide-react';
import { lazy, Suspense, useState } from 'react';
import { fetchVersion } from '../../api/history';
import type { FileVersion } from '../../api/schema';
import { nameOf, type Place } from '../../places/place';
import { keys } from '../../state/keys';
import { Dialog } from '../../ui/Dialog';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { formatDayAndClock } from './moment';
import { PictureComparison } from './PictureComparison';
import { readText } from './readText';
import { Switch } from './Switch';
import './compare.css';

/** The diff viewer loads on first use. */
const TextComparison = lazy(() => import('./TextComparison'));
const SIZE_MAX = 2_000_000;

interface Props {
  file: Place;
  mediaType: string;
  version: FileVersion;
  /** Sorted newest first. */
  versions: readonly FileVersion[];
  onClose: () => void;
}

/** Compares a version with the previous or the current one. */
export function CompareDialog({ file, mediaType, version, versions, onClose }: Props) {
  const before = versions[versions.indexOf(version) + 1];
  const current = versions[0] === version ? undefined : versions[0];
  const [other, setOther] = useState<'before' | 'current'>(current ? 'current' : 'before');
  const isPicture = mediaType.startsWith('image/');
  const [isSplit, setSplit] = useState(() => window.innerWidth > 900);
  const [older, newer] = other === 'current' ? [version, current] : [before, version];
  return (
    <Dialog title={<Name>{nameOf(file)}</Name>} onClose={onClose} isWide>
      <div className="compare-bar">
        {before && current && (
          <Switch
            label={t('Compare with')}
            value={other}
            choices={[
              ['before', t('With previous')],
              ['current', t('With current')],
            ]}
            onChoose={setOther}
          />
        )}
        {!isPicture && (
          <Switch
            label={t('Columns')}
            value={isSplit ? 'two' : 'one'}
            choices={[
              ['one', t('One column')],
              ['two', t('Side by side')],
            ]}
            onChoose={(columns) => setSplit(columns === 'two')}
          />
        )}
      </div>
      {older && newer && (
        <>
          <p className="compare-sides">
            <Side version={older} />
            <ArrowRight aria-hidden />
            <Side version={newer} />
          </p>
          {isPicture ? (
            <PictureComparison key={other} file={file} older={older.version} newer={newer.version} />
          ) : (
            <Texts key={other} file={file} older={older} newer={newer} isSplit={isSplit} />
          )}
        </>
      )}
    </Dialog>
  );
}

function Side({ version: { committed, author } }: { version: FileVersion }) {
  return (
    <span>
      <strong>{formatDayAndClock(committed)}</strong> <span className="soft">{author}</span>
    </span>
  );
}

interface TextsProps {
  file: Place;
  older: FileVersion;
  newer: FileVersion;
  isSplit: boolean;
}

function Texts({ file, older, newer, isSplit }: TextsProps) {
  const isSmall = Math.max(older.size, newer.size) <= SIZE_MAX;
  const texts = useQuery({
    queryKey: keys.compared(file, older.version, newer.version),
    queryFn: async ({ signal }) => {
      const sides = [older, newer].map(({ version }) => fetchVersion(file, version, signal));
      return (await Promise.all(sides)).map(readText);
    },
    enabled: isSmall,
    staleTime: Infinity,
    gcTime: 0,
  });
  if (texts.error) return <Failed error={texts.error} onRetry={texts.refetch} />;
  if (isSmall && texts.data === undefined) return <Loading />;
  const [before, after] = texts.data ?? [];
  if (before === undefined || after === undefined) {
    return (
      <Empty icon={<FileQuestion />} title={t('These cannot be compared here')}>
        {t(
          'Only images and text files up to 2 MB are supported. Download both versions to compare them elsewhere.',
        )}
      </Empty>
    );
  }
  if (before === after) return <p className="compare-same">{t('These versions are identical.')}</p>;
  return (
    <Suspense fallback={<Loading />}>
      <TextComparison older={before} newer={after} isSplit={isSplit} />
    </Suspense>
  );
}
