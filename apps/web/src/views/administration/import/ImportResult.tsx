import { Download } from 'lucide-react';
import { useState } from 'react';
import type { Imported } from '../../../api/schema';
import { BASE } from '../../../places/base';
import { act } from '../../../state/act';
import { confirm } from '../../../state/questions';
import { Button } from '../../../ui/Button';
import { Dialog } from '../../../ui/Dialog';
import { counted, t } from '../../../words/words';
import { NameList } from '../NameList';
import { saveCsv } from '../saveCsv';
import { useLeaveWarning } from './useLeaveWarning';

interface Props {
  result: Imported;
  isWelcoming: boolean;
  onClose: () => void;
}

/** What an import has done, with the first passwords of those who got no email. */
export function ImportResult({
  result: { created, changed, disabled, problems },
  isWelcoming,
  onClose,
}: Props) {
  const [isTaken, setTaken] = useState(false);
  const rows = created.flatMap(({ login, password }) =>
    password === null ? [] : [[login, password, `${location.origin}${BASE}/join#${login}:${password}`]],
  );
  const isWaiting = rows.length > 0 && !isTaken;
  useLeaveWarning(isWaiting);
  const download = () => {
    saveCsv('first-passwords.csv', [['login', 'password', 'link'], ...rows]);
    setTaken(true);
  };
  const close = async () => {
    const question = {
      title: t('Close without the passwords?'),
      text: t('They cannot be shown again. You would have to reset each one.'),
      submit: t('Discard the passwords'),
    };
    if (!isWaiting || (await confirm(question))) onClose();
  };
  const counts = { created: created.length, changed: changed.length, disabled: disabled.length };
  return (
    <Dialog title={t('Import finished')} onClose={() => act(close)} isWide>
      <p>{t('Created: {created}. Updated: {changed}. Disabled: {disabled}.', counts)}</p>
      {isWelcoming && created.length > 0 && (
        <p>{t('Welcome emails sent: {count}.', { count: created.length - rows.length })}</p>
      )}
      <NameList title={t('This did not work:')} names={problems} />
      {rows.length > 0 && (
        <p>
          {t(
            'Download the first passwords of {accounts} now, and give each person theirs. They are shown only once.',
            {
              accounts: counted(rows.length, 'account'),
            },
          )}
        </p>
      )}
      <div className="dialog-footer">
        {rows.length > 0 && (
          <Button variant={isWaiting ? 'main' : 'plain'} onClick={download} data-first>
            <Download aria-hidden />
            {t('Download passwords')}
          </Button>
        )}
        <Button variant={isWaiting ? 'plain' : 'main'} onClick={close}>
          {t('Done')}
        </Button>
      </div>
    </Dialog>
  );
}
