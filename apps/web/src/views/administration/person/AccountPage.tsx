import { useState } from 'react';
import type { PersonDetails } from '../../../api/schema';
import { useTitle } from '../../../state/site';
import { t } from '../../../words/words';
import { Section } from '../../account/Section';
import { People } from '../../sharing/People';
import { AccountDialog, type AccountDialogRequest } from '../AccountDialog';
import { nameOfAccount } from '../accountText';
import { LinkRows } from '../LinkRows';
import { QueryResult } from '../QueryResult';
import { useAccountActions } from '../useAccountActions';
import { useAccount } from '../useAccounts';
import { AccountHead } from './AccountHead';
import { Belongings } from './Belongings';
import { Credentials } from './Credentials';
import { Memberships } from './Memberships';
import { Records } from './Records';
import '../../account/account.css';
import '../../sharing/sharing.css';
import './person.css';

/** The page of one person, team folder or service account. */
export function AccountPage({ login }: { login: string }) {
  const details = useAccount(login);
  return (
    <div className="administration-page account person-page">
      <QueryResult query={details}>{(all) => <Account {...all} />}</QueryResult>
    </div>
  );
}

function Account({ person, devices, groups, owned, reached, shared_files, links, holds }: PersonDetails) {
  const [dialog, openDialog] = useState<AccountDialogRequest>();
  const actions = useAccountActions(openDialog)([person]);
  useTitle(nameOfAccount(person));
  return (
    <>
      <AccountHead account={person} actions={actions} />
      {person.folder !== null ? (
        <Section
          title={t('Members')}
          note={t('The folder appears in their files. Those who can edit and share are its managers.')}
        >
          <People name={person.name} folder={{ ns: person.folder, path: '/' }} initialNs={person.folder} />
        </Section>
      ) : (
        <>
          <Credentials account={person} devices={devices} />
          <Memberships groups={groups} />
          <Belongings account={person} owned={owned} reached={reached} />
          {shared_files.length > 0 && (
            <Section title={t('Single files')} note={t('Others have shared them with this person alone.')}>
              <LinkRows links={shared_files} />
            </Section>
          )}
          <Section title={t('Links')} note={t('They stop working while the account is disabled.')}>
            {links.length > 0 ? <LinkRows links={links} /> : <p className="soft">{t('None')}</p>}
          </Section>
        </>
      )}
      <Records account={person} holds={holds} onAsk={(what) => openDialog({ what, account: person })} />
      {dialog && <AccountDialog dialog={dialog} onClose={() => openDialog(undefined)} />}
    </>
  );
}
