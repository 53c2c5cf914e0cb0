import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { RotateCw } from 'lucide-react';
import { fetchJobs, retryJobs } from '../../api/administration';
import type { NodeJobReport } from '../../api/schema';
import { keys } from '../../state/keys';
import { notify, notifyProblem } from '../../state/notices';
import { formatDuration, formatSize } from '../../text/text';
import { Button } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { counted, language, t } from '../../words/words';
import { QueryResult } from './QueryResult';
import './indexing.css';

const PERIOD = 3000;

/** Each node's work on the search index and thumbnails, and the files that could not be read. */
export function IndexingPage() {
  const jobs = useQuery({ queryKey: keys.jobs, queryFn: fetchJobs, refetchInterval: PERIOD });
  return (
    // Focusable, so that it can be scrolled by keyboard.
    <div className="administration-page indexing" role="region" aria-label={t('Jobs')} tabIndex={0}>
      <QueryResult query={jobs}>
        {({ nodes }) => (
          <>
            <h2>{t('Search index and thumbnails')}</h2>
            <ul aria-label={t('Search index and thumbnails')}>
              {nodes.map((node) => (
                <NodeWork key={node.node} {...node} />
              ))}
            </ul>
            <Failures nodes={nodes} />
          </>
        )}
      </QueryResult>
    </div>
  );
}

function NodeWork(node: NodeJobReport) {
  const number = (count: number) => count.toLocaleString(language());
  const isBehind = node.waiting + node.namespaces_behind > 0;
  const facts = [
    [t('Names'), number(node.names)],
    [t('Waiting'), number(node.waiting)],
    [t('Longest wait'), isBehind ? formatDuration(node.oldest_ms / 1000) : '–'],
    [t('Finished'), number(node.done)],
    [t('Index'), formatSize(node.index_bytes)],
    [t('Cache'), formatSize(node.cache_bytes)],
  ];
  return (
    <li>
      <h3>
        {t('Node {id}', { id: node.node })}{' '}
        {node.problem ? (
          <span className="indexing-problem">{node.problem}</span>
        ) : (
          <span className="soft">{isBehind || node.running > 0 ? t('Indexing') : t('Up to date')}</span>
        )}
      </h3>
      {/* A node that did not answer has no figures. */}
      {(!node.problem || node.names > 0) && (
        <dl>
          {facts.map(([name, value]) => (
            <div key={name}>
              <dt className="soft">{name}</dt>
              <dd>{value}</dd>
            </div>
          ))}
        </dl>
      )}
    </li>
  );
}

function Failures({ nodes }: { nodes: NodeJobReport[] }) {
  const client = useQueryClient();
  const retry = useMutation({
    mutationFn: retryJobs,
    onSuccess: (jobs) => {
      client.setQueryData(keys.jobs, jobs);
      notify(t('The failed files are queued again.'));
    },
    onError: notifyProblem,
  });
  const count = nodes.reduce((sum, { failed }) => sum + failed, 0);
  const failures = nodes.flatMap((node) => node.failures);
  if (count === 0) return <p className="soft">{t('No file has failed.')}</p>;
  const title = t('{files} could not be read', { files: counted(count, 'file') });
  return (
    <>
      <header>
        <h2>{title}</h2>
        <Button disabled={retry.isPending} onClick={() => retry.mutate()}>
          <RotateCw aria-hidden />
          {t('Retry')}
        </Button>
      </header>
      <ul aria-label={title}>
        {failures.map(({ name, reason }, index) => (
          <li key={index} className="rows-text">
            <Name>{name}</Name>
            <span className="soft">
              <Name>{reason}</Name>
            </span>
          </li>
        ))}
      </ul>
      {failures.length < count && (
        <p className="soft">{t('{count} more are not listed.', { count: count - failures.length })}</p>
      )}
    </>
  );
}
