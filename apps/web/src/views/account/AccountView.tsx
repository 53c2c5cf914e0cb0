import { BASE } from '../../places/base';
import { useSession } from '../../state/session';
import { useTitle } from '../../state/site';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { Codes } from './Codes';
import { DataSaving } from './DataSaving';
import { Devices } from './Devices';
import { Export } from './Export';
import { Keys } from './Keys';
import { LanguageChoice } from './LanguageChoice';
import { Notifications } from './Notifications';
import { Password } from './Password';
import { Profile } from './Profile';
import { Section } from './Section';
import { Storage } from './Storage';
import './account.css';

/** The account settings page. */
export function AccountView() {
  const { login, name } = useSession();
  useTitle(t('Account'));
  return (
    <div className="page account">
      <h1>
        <Name>{name || login}</Name>
      </h1>
      <Profile />
      <Storage />
      <Section title={t('Language')} note={t('Applies to this browser only.')}>
        <LanguageChoice />
      </Section>
      <DataSaving />
      <Notifications />
      <Password />
      <Codes />
      <Devices />
      <Keys />
      <Export />
      <p className="account-foot soft">
        <a href={`${BASE}/licences.txt`}>{t('Third-party licences')}</a>
      </p>
    </div>
  );
}
