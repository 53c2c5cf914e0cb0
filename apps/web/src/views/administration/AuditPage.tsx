import { useMutation } from '@tanstack/react-query';
import { Download, ScrollText } from 'lucide-react';
import { useState } from 'react';
import { fetchAudit, type AuditFilter } from '../../api/organisation';
import type { AuditLine } from '../../api/schema';
import { keys } from '../../state/keys';
import { formatFullTime } from '../../text/text';
import { Button } from '../../ui/Button';
import { Choice, Field } from '../../ui/Field';
import { Name } from '../../ui/Name';
import { Empty, ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { ACTION_CHOICES, actionLabel } from './actionLabels';
import { filterOf, type AuditFields } from './auditFilter';
import { describeDetail, describeTarget } from './auditText';
import { MorePages } from './MorePages';
import { QueryResult } from './QueryResult';
import { saveCsv } from './saveCsv';
import { Search } from './Search';
import { usePages } from './usePages';
import { useSettled } from './useSettled';
import './audit.css';

const PAGE_COUNT = 200;

const TIME = new Intl.DateTimeFormat(undefined, {
  day: 'numeric',
  month: 'short',
  hour: '2-digit',
  minute: '2-digit',
});

/** The audit log, which the server searches. */
export function AuditPage() {
  const [fields, setFields] = useState<AuditFields>({ words: '', action: '', firstDay: '', lastDay: '' });
  const change = (changed: Partial<AuditFields>) => setFields({ ...fields, ...changed });
  const filter = filterOf({ ...fields, words: useSettled(fields.words) });
  const audit = usePages(keys.audit(filter), (after) => fetchAudit(filter, after, PAGE_COUNT));
  const lines = audit.data?.pages.flatMap((page) => page.lines);
  const save = useMutation({ mutationFn: saveAll });
  return (
    <div className="administration-page">
      <div className="people-tools">
        <Search label={t('Search audit log')} value={fields.words} onChange={(words) => change({ words })} />
        <Button disabled={!lines?.length || save.isPending} onClick={() => save.mutate(filterOf(fields))}>
          <Download aria-hidden />
          {t('Save as CSV')}
        </Button>
      </div>
      <div className="audit-filters">
        <Choice
          label={t('What')}
          value={fields.action}
          choices={[['', t('Anything')], ...ACTION_CHOICES]}
          onChoose={(action) => change({ action })}
        />
        <Field
          label={t('First day')}
          type="date"
          value={fields.firstDay}
          onChange={({ target }) => change({ firstDay: target.value })}
        />
        <Field
          label={t('Last day')}
          type="date"
          value={fields.lastDay}
          onChange={({ target }) => change({ lastDay: target.value })}
        />
      </div>
      <ProblemLine error={save.error} />
      <QueryResult query={{ ...audit, data: lines }}>{(all) => <Lines lines={all} />}</QueryResult>
      <MorePages query={audit} />
    </div>
  );
}

function Lines({ lines }: { lines: AuditLine[] }) {
  if (lines.length === 0) {
    return (
      <Empty icon={<ScrollText />} title={t('No results')}>
        {t('Search for a username, a folder or a network address. Choose the kind of event under “What”.')}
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

/** Saves every match, or nothing if a page cannot be fetched. */
async function saveAll(filter: AuditFilter) {
  const rows = [['time', 'who', 'from', 'action', 'target', 'detail']];
  let after: string | undefined;
  do {
    const { lines, next } = await fetchAudit(filter, after);
    for (const { time, who, from, action, target, detail } of lines)
      rows.push([new Date(time).toISOString(), who, from ?? '', action, target, detail]);
    after = next ?? undefined;
  } while (after !== undefined);
  saveCsv('audit.csv', rows);
}
