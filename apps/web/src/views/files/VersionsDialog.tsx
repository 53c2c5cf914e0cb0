import { useInfiniteQuery, useMutation, useQueryClient } from '@tanstack/react-query';
import { Fragment, useState } from 'react';
import { fetchVersions, makeChange } from '../../api/files';
import type { FileVersion } from '../../api/schema';
import { nameOf, type Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { useChanges } from '../../state/changes';
import { useDetails } from '../../state/folder';
import { keys } from '../../state/keys';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { Failed, Loading, ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Burst } from '../history/Burst';
import { burstsOf } from '../history/bursts';
import { CompareDialog } from '../history/CompareDialog';
import { formatDayAndClock } from '../history/moment';
import { VersionRow } from '../history/VersionRow';

/** A file's versions, each of which can be restored. */
export function VersionsDialog({ file, onClose }: { file: Place; onClose: () => void }) {
  const client = useQueryClient();
  const changes = useChanges();
  const details = useDetails(file);
  const [compared, compare] = useState<FileVersion>();
  const queryKey = keys.versions(file);
  const versions = useInfiniteQuery({
    queryKey,
    queryFn: ({ pageParam }) => fetchVersions(file, pageParam),
    initialPageParam: undefined as number | undefined,
    getNextPageParam: ({ versions, more }) => (more ? versions.at(-1)?.version : undefined),
    staleTime: 0,
  });
  const onSuccess = () => client.invalidateQueries({ queryKey });
  const restore = useMutation({
    mutationFn: ({ version }: FileVersion) => changes.restoreVersion(file, version),
    onSuccess,
  });
  const pin = useMutation({
    mutationFn: ({ version, name }: { version: number; name: string | null }) =>
      makeChange(file, { op: 'pin', path: file.path, version, name }),
    onSuccess,
  });
  const all = versions.data?.pages.flatMap((page) => page.versions) ?? [];
  const minutes = Map.groupBy(all, minuteOf);
  const labelOf = (version: FileVersion) =>
    formatDayAndClock(version.committed, (minutes.get(minuteOf(version))?.length ?? 0) > 1);
  const canChange = rightsOf(details.data?.role ?? 'viewer').canChange;
  if (compared) {
    return (
      <CompareDialog
        file={file}
        mediaType={details.data?.media_type ?? ''}
        version={compared}
        versions={all}
        onClose={() => compare(undefined)}
      />
    );
  }
  const rowOf = (version: FileVersion) => (
    <VersionRow
      key={version.version}
      file={file}
      version={version}
      label={labelOf(version)}
      isNewest={version === all[0]}
      canChange={canChange}
      isBusy={restore.isPending || pin.isPending}
      onRestore={() => restore.mutate(version)}
      onPin={(name) => pin.mutateAsync({ version: version.version, name })}
      onCompare={all.length > 1 ? () => compare(version) : undefined}
    />
  );
  return (
    <Dialog title={t('Versions of {name}', { name: quoted(nameOf(file)) })} onClose={onClose} isWide>
      {versions.isPending && <Loading />}
      {versions.error && <Failed error={versions.error} onRetry={versions.refetch} />}
      {restore.isSuccess && (
        <p role="status">
          {t('The version of {time} is the current one again.', { time: labelOf(restore.variables) })}
        </p>
      )}
      <ProblemLine error={restore.error ?? pin.error} />
      <ul className="rows versions" aria-label={t('Versions')}>
        {burstsOf(all).map(([last, ...earlier]) => (
          <Fragment key={last.version}>
            {rowOf(last)}
            {earlier.length > 0 && <Burst versions={earlier}>{earlier.map(rowOf)}</Burst>}
          </Fragment>
        ))}
      </ul>
      {versions.hasNextPage && (
        <Button disabled={versions.isFetchingNextPage} onClick={() => void versions.fetchNextPage()}>
          {t('Older versions')}
        </Button>
      )}
    </Dialog>
  );
}

function minuteOf({ committed }: FileVersion): number {
  return Math.floor(committed / 60_000);
}
