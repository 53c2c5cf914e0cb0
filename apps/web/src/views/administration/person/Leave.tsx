import { useState } from 'react';
import type { PersonDetails } from '../../../api/schema';
import { notify } from '../../../state/notices';
import { formatSize, quoted } from '../../../text/text';
import { counted, t } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import { RecipientField } from '../../sharing/RecipientField';
import { NOBODY, takeList, type Picking } from '../../sharing/recipients';
import type { AccountDialogProps } from '../AccountDialog';
import { describeAccounts } from '../accountText';
import { NameList } from '../NameList';
import { QueryResult } from '../QueryResult';
import { useAccount } from '../useAccounts';
import { useStep } from '../useStep';
import { useAction } from './useAction';

/** Disables a person and hands over what they own, or only does the latter if they are disabled. */
export function Leave({ account, onClose }: AccountDialogProps) {
  const details = useAccount(account.login);
  const [picking, setPicking] = useState(NOBODY);
  const pick = ({ chosen, text }: Picking) => setPicking({ chosen: chosen.slice(-1), text });
  const [who, isActive, [heir]] = [describeAccounts([account]), account.state === 'active', picking.chosen];
  const finish = (text: string) => {
    notify(text);
    onClose();
  };
  const disable = useStep([account], () => finish(t('Disabled {who}.', { who })));
  const handOver = useAction(account.login, ({ count }) => {
    const values = { who, heir: quoted(heir?.name || (heir?.who ?? '')), folders: counted(count, 'folder') };
    finish(t('{who} is disabled. Handed over to {heir}: {folders}.', values));
  });
  // A name that is only typed must neither be passed over nor get the files unseen.
  const isTyping = picking.text.trim() !== '';
  const submit = () => {
    if (isTyping) pick(takeList(picking));
    else if (heir) handOver.mutate({ action: 'hand_over', to: heir.who });
    else disable.mutate({ step: { change: 'disable' }, changed: { state: 'disabled' } });
  };
  const label = !isActive ? t('Hand over') : heir ? t('Disable and hand over') : t('Disable');
  return (
    <ConfirmDialog
      title={isActive ? t('Disable {who}?', { who }) : t('Hand over the files of {who}', { who })}
      submit={isTyping ? t('Choose') : label}
      isBusy={disable.isPending || handOver.isPending || details.isPending || !(isActive || heir || isTyping)}
      error={heir ? handOver.error : disable.error}
      onSubmit={submit}
      onClose={onClose}
    >
      {isActive && <p>{t('They will be signed out everywhere immediately and cannot sign back in.')}</p>}
      {!account.is_guest && (
        <RecipientField
          label={isActive ? t('Successor (optional)') : t('Successor')}
          value={picking}
          onChange={pick}
          hasGroups={false}
        />
      )}
      <QueryResult query={details}>{(all) => <Estate {...all} hasHeir={heir !== undefined} />}</QueryResult>
    </ConfirmDialog>
  );
}

/** What the person leaves behind, and what becomes of it. */
function Estate({ person, owned, links, hasHeir }: PersonDetails & { hasHeir: boolean }) {
  const working = links.filter(({ has_ended }) => !has_ended);
  const home =
    person.used === null
      ? t('Their own files')
      : t('Their own files ({size})', { size: formatSize(person.used) });
  return (
    <>
      {!person.is_guest && (
        <NameList
          title={
            hasHeir
              ? t(
                  'The successor becomes the owner of these, but not of all that is in the trash. Members keep their access.',
                )
              : t('Without a successor, these stay with the disabled account. Members keep their access.')
          }
          names={[home, ...owned.map(({ name }) => name)]}
        />
      )}
      <NameList
        title={t('Their links, file requests and shares of single files stop working:')}
        names={working.map(({ name }) => name)}
      />
    </>
  );
}
