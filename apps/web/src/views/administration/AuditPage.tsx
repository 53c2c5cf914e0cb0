import { useQuery } from '@tanstack/react-query';
import { Download, ScrollText } from 'lucide-react';
import { useDeferredValue, useState } from 'react';
import { fetchAudit } from '../../api/administration';
import type { AuditLine } from '../../api/schema';
import { keys } from '../../state/keys';
import { formatFullTime } from '../../text/text';
import { Button } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { Empty } from '../../ui/States';
import { t } from '../../words/words';
import { saveText } from '../account/saveText';
import { QueryResult } from './QueryResult';
import { csvOf } from './csv';
import { actionLabel } from './actionLabels';
import { describeDetail, describeTarget } from './auditText';
import { Search } from './Search';
import { matchesSearch } from './search';
import './audit.css';

const TIME = new Intl.DateTimeFormat(undefined, {
  day: 'numeric',
  month: 'short',
  hour: '2-digit',
  minute: '2-digit',
});

/** The audit log page. */
export function AuditPage() {
  const audit = useQuery({ queryKey: keys.audit, queryFn: fetchAudit });
  const [search, setSearch] = useState('');
  const searchText = useDeferredValue(search);
  const isShown = ({ who, from, action, target, detail }: AuditLine) =>
    matchesSearch(searchText, [
      who,
      from ?? '',
      actionLabel(action),
      action,
      target,
      detail,
      describeDetail(action, detail),
    ]);
  const lines = audit.data?.filter(isShown) ?? [];
  return (
    <div className="administration-page">
      <div className="people-tools">
        <Search label={t('Search audit log')} value={search} onChange={setSearch} />
        <Button disabled={lines.length === 0} onClick={() => save(lines)}>
          <Download aria-hidden />
          {t('Save as CSV')}
        </Button>
      </div>
      <QueryResult query={audit}>{() => <Lines lines={lines} />}</QueryResult>
    </div>
  );
}

function Lines({ lines }: { lines: AuditLine[] }) {
  if (lines.length === 0) {
    return (
      <Empty icon={<ScrollText />} title={t('No results')}>
        {t('Changes to accounts, groups and permissions appear here.')}
      </Empty>
    );
  }
  return (
    <table className="audit">
      <thead>
        <tr>
          <th scope="col">{t('When')}</th>
          <th scope="col">{t('Who')}</th>
          <th scope="col">{t('What')}</th>
          <th scope="col">{t('Details')}</th>
        </tr>
      </thead>
      <tbody>
        {lines.map(({ time, who, from, action, target, detail }, index) => (
          <tr key={index}>
            <td>
              <time title={formatFullTime(time)}>{TIME.format(time)}</time>
            </td>
            <td title={from ?? undefined}>
              <Name>{who}</Name>
            </td>
            <td title={action}>{actionLabel(action)}</td>
            <Details
              target={target === who ? '' : describeTarget(target)}
              detail={describeDetail(action, detail)}
            />
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Details({ target, detail }: { target: string; detail: string }) {
  return (
    <td title={`${target} ${detail}`}>
      <Name>{target}</Name>
      {detail && (
        <span className="soft">
          <Name>{detail}</Name>
        </span>
      )}
    </td>
  );
}

function save(lines: readonly AuditLine[]) {
  const head = ['time', 'who', 'from', 'action', 'target', 'detail'];
  const rows = lines.map(({ time, who, from, action, target, detail }) => {
    return [new Date(time).toISOString(), who, from ?? '', action, target, detail];
  });
  // The byte order mark tells spreadsheets that the file is UTF-8.
  saveText('audit.csv', 'text/csv', `\ufeff${csvOf([head, ...rows])}`);
}
