import { useQuery } from '@tanstack/react-query';
import { fetchUsage } from '../../api/account';
import { HOME } from '../../places/place';
import { ViewLink } from '../../places/router';
import { keys } from '../../state/keys';
import { protectionWindowQuery } from '../../state/protection';
import { formatSize, formatSpan } from '../../text/text';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Unfinished } from './Unfinished';
import './usage.css';

/** A breakdown of storage usage. Computed on demand, which takes seconds for many files. */
export function Usage() {
  const usage = useQuery({ queryKey: keys.usage, queryFn: fetchUsage, refetchOnWindowFocus: false });
  const { data: windowMs = 0 } = useQuery(protectionWindowQuery);
  if (usage.error) return <ProblemLine error={usage.error} />;
  if (usage.data === undefined) {
    return (
      <div className="usage soft" role="status">
        <div className="usage-bar usage-loading" />
        {t('Calculating storage use…')}
      </div>
    );
  }
  const { newest, old, trash, purgeable } = usage.data;
  const parts = [
    ['newest', t('Current files'), newest],
    ['old', t('Only in old versions'), old],
    ['trash', t('Only in the trash'), trash],
  ] as const;
  return (
    <div className="usage">
      <h3>{t('Storage used by your files')}</h3>
      <div className="usage-bar" aria-hidden>
        {parts.map(
          ([key, , size]) => size > 0 && <span key={key} data-part={key} style={{ flexGrow: size }} />,
        )}
      </div>
      <dl>
        {parts.map(([key, label, size]) => (
          <div key={key} data-part={key}>
            <dt>{label}</dt>
            <dd>{formatSize(size)}</dd>
          </div>
        ))}
      </dl>
      {purgeable > 0 && (
        <p className="soft">
          {t('Removing old versions and emptying the trash would free up {size}.', {
            size: formatSize(purgeable),
          })}{' '}
          {windowMs > 0 &&
            `${t('The server keeps them for another {span}, so that a rewind can bring them back.', { span: formatSpan(windowMs) })} `}
          <ViewLink to={{ view: 'trash', place: HOME }}>{t('View trash')}</ViewLink>
        </p>
      )}
      <Unfinished />
    </div>
  );
}
