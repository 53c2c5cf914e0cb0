import type { ReactNode } from 'react';
import { Problem } from '../../api/problem';
import { Failed, Loading, ProblemLine } from '../../ui/States';

interface Props<Data> {
  query: { data: Data | undefined; error: unknown; refetch: () => unknown };
  children: (data: Data) => ReactNode;
}

/** Renders a query's data or error. Earlier data stays visible while the server is unreachable. */
export function QueryResult<Data>({ query: { data, error, refetch }, children }: Props<Data>) {
  const isInaccessible = error instanceof Problem && error.code === 'denied';
  if (error && (isInaccessible || data === undefined)) return <Failed error={error} onRetry={refetch} />;
  if (data === undefined) return <Loading />;
  return (
    <>
      <ProblemLine error={error} />
      {children(data)}
    </>
  );
}
