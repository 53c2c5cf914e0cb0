import { useState } from 'react';
import { Input } from '../../../ui/Input';
import { t } from '../../../words/words';

interface Props {
  page: number;
  count: number;
  onPage: (page: number) => void;
}

/** Shows the current page number and jumps to another page. */
export function PageNumber({ page, count, onPage }: Props) {
  const [typed, setTyped] = useState<string>();
  const go = () => {
    const wanted = Number(typed);
    if (typed && Number.isInteger(wanted)) onPage(Math.min(Math.max(wanted, 1), count));
    setTyped(undefined);
  };
  return (
    <form
      className="pdf-number"
      onSubmit={(event) => {
        event.preventDefault();
        go();
      }}
    >
      <Input
        inputMode="numeric"
        aria-label={t('Page')}
        value={typed ?? String(page)}
        size={String(count).length}
        onChange={({ target }) => setTyped(target.value)}
        onFocus={({ target }) => target.select()}
        onBlur={go}
      />
      <span className="soft">/ {count}</span>
    </form>
  );
}
