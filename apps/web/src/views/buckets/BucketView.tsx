import { useInfiniteQuery } from '@tanstack/react-query';
import { Database } from 'lucide-react';
import { Fragment } from 'react';
import { fetchObjects, objectUrl } from '../../api/buckets';
import type { ObjectLine } from '../../api/schema';
import { ViewLink } from '../../places/router';
import { keys } from '../../state/keys';
import { useTitle } from '../../state/site';
import { formatSize, formatTime } from '../../text/text';
import { Button } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import '../sharing/shared.css';
import './buckets.css';

/** The objects of an S3 bucket, with the parts of their keys as folders. */
export function BucketView({ name, prefix }: { name: string; prefix: string }) {
  const { data, error, isPending, refetch, hasNextPage, fetchNextPage, isFetching } = useInfiniteQuery({
    queryKey: [...keys.buckets, name, prefix],
    queryFn: ({ pageParam }) => fetchObjects(name, prefix, pageParam),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: ({ next }) => next,
    staleTime: 0,
  });
  // Programs mark a folder by an empty object with its name.
  const lines = data?.pages.flatMap(({ lines }) => lines).filter(({ key, size }) => key !== prefix || size);
  const parts = prefix.match(/[^/]*\/|[^/]+$/g) ?? [];
  useTitle(name);
  return (
    <div className="page">
      <h1 className="bucket-path">
        <ViewLink to={{ view: 'bucket', name, prefix: '' }}>{name}/</ViewLink>
        {parts.map((part, at) => (
          <Fragment key={parts.slice(0, at + 1).join('')}>
            <wbr />
            <ViewLink to={{ view: 'bucket', name, prefix: parts.slice(0, at + 1).join('') }}>
              <Name>{part}</Name>
            </ViewLink>
          </Fragment>
        ))}
      </h1>
      {isPending && <Loading />}
      {lines?.length === 0 && !hasNextPage && (
        <Empty icon={<Database />} title={t('Nothing yet')}>
          {t('Programs store objects here through S3.')}
        </Empty>
      )}
      <ul className="shared" aria-label={t('Objects')}>
        {lines?.map((line) => (
          <li key={line.key}>
            <Line bucket={name} line={line} name={line.key.slice(prefix.length) || line.key} />
          </li>
        ))}
      </ul>
      {error && <Failed error={error} onRetry={refetch} />}
      {hasNextPage && (
        <Button disabled={isFetching} onClick={() => void fetchNextPage()}>
          {t('Show more')}
        </Button>
      )}
    </div>
  );
}

function Line({ bucket, line, name }: { bucket: string; line: ObjectLine; name: string }) {
  const { key, size, modified } = line;
  if (size === undefined || modified === undefined) {
    return (
      <ViewLink to={{ view: 'bucket', name: bucket, prefix: key }}>
        <EntryIcon kind="dir" name={name} />
        <span className="rows-text">
          <Name>{name}</Name>
        </span>
      </ViewLink>
    );
  }
  // In a tab of its own, a refusal can be read, and no upload ends.
  return (
    <a href={objectUrl(bucket, key)} target="_blank" rel="noreferrer">
      <EntryIcon kind="file" name={name} />
      <span className="rows-text">
        <Name>{name}</Name>
        <span className="soft">{`${formatSize(size)} · ${formatTime(modified)}`}</span>
      </span>
    </a>
  );
}
