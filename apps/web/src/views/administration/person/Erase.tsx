import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { actOnAccount } from '../../../api/organisation';
import { replaceView } from '../../../places/router';
import { keys } from '../../../state/keys';
import { notify } from '../../../state/notices';
import { quoted } from '../../../text/text';
import { Field } from '../../../ui/Field';
import { Loading } from '../../../ui/States';
import { t } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import type { AccountDialogProps } from '../AccountDialog';
import { describeAccounts } from '../accountText';
import { viewOfAccounts } from '../accountViews';
import { NameList } from '../NameList';
import { useAccount } from '../useAccounts';
import { useAction } from './useAction';

/** Erases an account for good, once the server has said that it can and the user has typed its name. */
export function Erase({ account, onClose }: AccountDialogProps) {
  const { login, kind } = account;
  const [who, name] = [describeAccounts([account]), kind === 'team' ? account.name : account.user_name];
  const [typed, setTyped] = useState('');
  const owned = useAccount(login).data?.owned ?? [];
  const preview = useQuery({
    queryKey: keys.erasure(login),
    queryFn: () => actOnAccount(login, { action: 'erase', apply: false }),
    staleTime: Infinity,
    gcTime: 0,
  });
  const erase = useAction(login, ({ remaining }) => {
    notify([t('Erased {who}.', { who }), ...remaining].join(' '));
    onClose();
    replaceView(viewOfAccounts(kind));
  });
  return (
    <ConfirmDialog
      title={t('Erase {who}?', { who })}
      submit={t('Erase forever')}
      isDangerous
      isBusy={erase.isPending || !preview.isSuccess || typed.trim() !== name}
      error={erase.error ?? preview.error}
      onSubmit={() => erase.mutate({ action: 'erase', apply: true })}
      onClose={onClose}
    >
      <p>{t('The account and all its files, versions and trash are destroyed. This cannot be undone.')}</p>
      {preview.isPending && <Loading />}
      {preview.data && (
        <>
          <NameList
            title={t('These go too, also for their members:')}
            names={owned.map(({ name }) => name)}
          />
          <NameList title={t('This cannot be erased now:')} names={preview.data.remaining} />
          <Field
            label={t('Type {name} to confirm', { name: quoted(name) })}
            value={typed}
            onChange={({ target }) => setTyped(target.value)}
            autoCapitalize="none"
            spellCheck={false}
          />
        </>
      )}
    </ConfirmDialog>
  );
}
