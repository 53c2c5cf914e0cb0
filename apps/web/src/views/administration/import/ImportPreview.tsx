import type { Imported, ListedChange, ListedValues } from '../../../api/schema';
import { formatSize } from '../../../text/text';
import { Button } from '../../../ui/Button';
import { ProblemLine } from '../../../ui/States';
import { counted, t } from '../../../words/words';
import { NameList } from '../NameList';

const BLANK: ListedValues = { name: '', email: '', quota: null, is_active: true };

interface Props {
  plan: Imported;
  isWelcoming: boolean;
  isBusy: boolean;
  error: unknown;
  onApply: () => void;
  onBack: () => void;
}

/** What an import would do. */
export function ImportPreview({ plan, isWelcoming, isBusy, error, onApply, onBack }: Props) {
  const { created, changed, disabled, problems, warnings, values } = plan;
  const updates = new Map(values.filter(({ old }) => old).map((each) => [each.login, describe(each)]));
  const withValues = (login: string) => updates.get(login) ?? login;
  const count = ({ length }: readonly unknown[]) => ({ accounts: counted(length, 'account') });
  const isIdle = created.length + changed.length + disabled.length === 0;
  return (
    <>
      {isIdle && <p>{t('This list changes nothing.')}</p>}
      <NameList
        title={
          isWelcoming
            ? t('To create and welcome by email: {accounts}', count(created))
            : t('To create: {accounts}', count(created))
        }
        names={values.filter(({ old }) => !old).map(describe)}
      />
      <NameList title={t('To update: {accounts}', count(changed))} names={changed.map(withValues)} />
      <NameList
        title={t('To disable and sign out: {accounts}', count(disabled))}
        names={disabled.map(withValues)}
      />
      <NameList title={t('These will be left out:')} names={problems} />
      <NameList title={t('Check these first:')} names={warnings} />
      {isBusy && <p role="status">{t('Importing… Keep this page open.')}</p>}
      <ProblemLine error={error} />
      <div className="dialog-footer">
        <Button disabled={isBusy} onClick={onBack} autoFocus>
          {t('Back')}
        </Button>
        <Button
          variant={disabled.length > 0 ? 'danger' : 'main'}
          disabled={isBusy || isIdle}
          onClick={onApply}
        >
          {t('Import')}
        </Button>
      </div>
    </>
  );
}

/** Each value that a line changes, with the old one. For a new account, those that it gets. */
function describe({ login, old, new: next }: ListedChange): string {
  const before = old && textsOf(old);
  const changes = textsOf(next).flatMap((text, at) => {
    if (before === undefined) return text === textsOf(BLANK)[at] ? [] : [text];
    return text === before[at] ? [] : [`${before[at] ?? ''} → ${text}`];
  });
  return changes.length === 0 ? login : `${login}: ${changes.join(' · ')}`;
}

function textsOf({ name, email, quota, is_active }: ListedValues): string[] {
  return [
    name || t('no name'),
    email || t('no email address'),
    quota === null ? t('no storage limit') : t('storage limit {size}', { size: formatSize(quota) }),
    is_active ? t('can sign in') : t('cannot sign in'),
  ];
}
