import { useQuery, useQueryClient } from '@tanstack/react-query';
import { dropUnfinished, fetchUnfinished } from '../../api/account';
import { keys } from '../../state/keys';
import { notifyProblem } from '../../state/notices';
import { formatFullTime, formatSize, quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { t } from '../../words/words';

/** The uploads that take up quota, though no folder lists them. */
export function Unfinished() {
  const client = useQueryClient();
  const { data: uploads = [], refetch } = useQuery({ queryKey: keys.unfinished, queryFn: fetchUnfinished });
  if (uploads.length === 0) return null;
  const discard = async () => {
    await dropUnfinished().catch(notifyProblem);
    await Promise.all([refetch(), client.invalidateQueries({ queryKey: keys.session })]);
  };
  return (
    <>
      <h3>{t('Unfinished uploads')}</h3>
      {uploads.map(({ name, author, size, changed }, index) => (
        <p key={index} className="soft">
          {t('{name} from {who}: {size}, last on {time}', {
            name: name === '' ? t('A file') : quoted(name),
            who: author,
            size: formatSize(size),
            time: formatFullTime(changed),
          })}
        </p>
      ))}
      <div>
        <Button onClick={discard}>{t('Discard them')}</Button>
      </div>
    </>
  );
}
