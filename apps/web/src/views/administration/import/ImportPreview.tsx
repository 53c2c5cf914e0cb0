import type { Imported } from '../../../api/schema';
import { formatSize } from '../../../text/text';
import { Button } from '../../../ui/Button';
import { ProblemLine } from '../../../ui/States';
import { counted, t } from '../../../words/words';
import { NameList } from '../NameList';
import { useAccounts } from '../useAccounts';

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
  const { created, changed, disabled, problems, warnings } = plan;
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
        names={created.map(({ login }) => login)}
      />
      {changed.length > 0 && <Changed logins={changed} />}
      <NameList title={t('To disable and sign out: {accounts}', count(disabled))} names={disabled} />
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

/** The server names only the accounts, so each is shown with the details that the list may overwrite. */
function Changed({ logins }: { logins: readonly string[] }) {
  const { accounts = [] } = useAccounts({ kind: 'person' }, Infinity);
  const byLogin = new Map(accounts.map((account) => [account.login, account]));
  const describe = (login: string) => {
    const account = byLogin.get(login);
    if (account === undefined) return login;
    const { name, email, quota } = account;
    const limit =
      quota === null ? t('no storage limit') : t('storage limit {size}', { size: formatSize(quota) });
    return t('{login}, now: {details}', { login, details: [name, email, limit].filter(Boolean).join(' · ') });
  };
  return (
    <NameList
      title={t('To update, replacing their details with those in the list: {accounts}', {
        accounts: counted(logins.length, 'account'),
      })}
      names={logins.map(describe)}
    />
  );
}
