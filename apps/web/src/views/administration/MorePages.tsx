import { Button } from '../../ui/Button';
import { t } from '../../words/words';

interface Props {
  query: { hasNextPage: boolean; isFetching: boolean; fetchNextPage: () => Promise<unknown> };
}

/** Ends a list that goes on. */
export function MorePages({ query: { hasNextPage, isFetching, fetchNextPage } }: Props) {
  if (!hasNextPage) return null;
  return (
    <Button className="more-pages" disabled={isFetching} onClick={() => void fetchNextPage()}>
      {t('Load more')}
    </Button>
  );
}
