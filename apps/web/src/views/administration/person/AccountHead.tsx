import { ChevronDown } from 'lucide-react';
import type { PersonLine } from '../../../api/schema';
import { formatTime } from '../../../text/text';
import { Button } from '../../../ui/Button';
import { Menu, type Action } from '../../../ui/Menu';
import { Name } from '../../../ui/Name';
import { t } from '../../../words/words';
import { AccountAvatar } from '../AccountAvatar';
import { AccountState } from '../AccountState';
import { describeStorage, nameOfAccount, notesOnAccount, SOURCES } from '../accountText';

/** Who an account is, how it stands, and the menu that changes it. */
export function AccountHead({ account, actions }: { account: PersonLine; actions: readonly Action[] }) {
  const { kind, signed_in, has_codes, source } = account;
  const facts = [
    describeStorage(account),
    signed_in !== null && kind === 'person' && t('Last signed in: {time}', { time: formatTime(signed_in) }),
    kind === 'person' && (has_codes ? t('2FA is on') : t('2FA is off')),
    source && SOURCES[source],
  ].filter((fact) => typeof fact === 'string');
  return (
    <header className="person-head">
      <AccountAvatar account={account} />
      <div className="rows-text">
        <h2>
          <Name>{nameOfAccount(account)}</Name>
        </h2>
        <p className="soft">{kind === 'team' ? t('Team folder') : notesOnAccount(account)}</p>
      </div>
      <Menu actions={actions}>
        <Button>
          {t('Manage')}
          <ChevronDown aria-hidden />
        </Button>
      </Menu>
      <ul className="person-facts">
        <li>
          <AccountState account={account} />
        </li>
        {facts.map((fact) => (
          <li key={fact}>{fact}</li>
        ))}
      </ul>
    </header>
  );
}
