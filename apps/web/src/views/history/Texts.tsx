import { useQuery } from '@tanstack/react-query';
import { FileQuestion } from 'lucide-react';
import { lazy, Suspense } from 'react';
import { fetchVersion } from '../../api/history';
import type { Place } from '../../places/place';
import { keys } from '../../state/keys';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { readText } from './readText';

/** The diff viewer loads on first use. */
const TextComparison = lazy(() => import('./TextComparison'));
const SIZE_MAX = 2_000_000;

/** One side of a comparison. */
export interface Compared {
  file: Place;
  version: number;
  size: number;
}

/** Loads two versions and shows their differences, if both are text. */
export function Texts({ older, newer, isSplit }: { older: Compared; newer: Compared; isSplit: boolean }) {
  const isSmall = Math.max(older.size, newer.size) <= SIZE_MAX;
  const texts = useQuery({
    queryKey: keys.compared(JSON.stringify(older), JSON.stringify(newer)),
    queryFn: async ({ signal }) => {
      const sides = [older, newer].map(({ file, version }) => fetchVersion(file, version, signal));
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
