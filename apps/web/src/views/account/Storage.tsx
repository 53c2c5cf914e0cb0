import { useSession } from '../../state/session';
import { formatSize } from '../../text/text';
import { t } from '../../words/words';
import { Section } from './Section';
import { Usage } from './Usage';

/** The user's quota usage. */
export function Storage() {
  const { used, quota } = useSession();
  return (
    <Section title={t('Storage')} note={t('Your files and everything you share.')}>
      {quota === null ? (
        <p>{t('{used} stored. There is no limit.', { used: formatSize(used) })}</p>
      ) : (
        <>
          <p>
            {t('{used} of {size} used, {free} free', {
              used: formatSize(used),
              size: formatSize(quota),
              free: formatSize(Math.max(quota - used, 0)),
            })}
          </p>
          <progress
            aria-label={t('Storage')}
            max={quota || 1}
            value={Math.min(used, quota)}
            data-full={used > quota * 0.9 || undefined}
          />
        </>
      )}
      <Usage />
    </Section>
  );
}
