import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { prepareCodes, startCodes } from '../../api/account';
import { keys } from '../../state/keys';
import { Dialog } from '../../ui/Dialog';
import { Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { ConfirmDialog } from './ConfirmDialog';
import { CodeField } from './CodeField';
import { Copyable } from './Copyable';
import { QrCode } from './QrCode';
import { RecoveryCodes } from './RecoveryCodes';

/** Enrols an authenticator and enables two-factor authentication once a code confirms it. */
export function NewCodes({ onClose }: { onClose: () => void }) {
  const client = useQueryClient();
  const [code, setCode] = useState('');
  const prepared = useQuery({
    queryKey: keys.codes,
    queryFn: prepareCodes,
    staleTime: Infinity,
    // Do not cache the secret after the dialog closes.
    gcTime: 0,
  });
  const start = useMutation({
    mutationFn: (sealed: string) => startCodes(code.trim(), sealed),
    onSuccess: () => client.invalidateQueries({ queryKey: keys.session }),
  });
  if (start.data !== undefined) return <RecoveryCodes codes={start.data} onClose={onClose} />;
  const title = t('Turn on 2FA');
  if (prepared.data === undefined) {
    return (
      <Dialog title={title} onClose={onClose}>
        {prepared.error ? <Failed error={prepared.error} onRetry={prepared.refetch} /> : <Loading />}
      </Dialog>
    );
  }
  const { uri, secret, sealed } = prepared.data;
  return (
    <ConfirmDialog
      title={title}
      submit={t('Turn on 2FA')}
      isBusy={start.isPending}
      error={start.error}
      onSubmit={() => start.mutate(sealed)}
      onClose={onClose}
    >
      <p>{t('Scan this with any authenticator app on your phone.')}</p>
      <QrCode text={uri} label={t('QR image for your authenticator app')} />
      <Copyable label={t('Or enter this key manually')} text={secret} />
      <CodeField
        note={t('Enter the six digits from your authenticator app.')}
        value={code}
        onChange={setCode}
        first="all"
      />
    </ConfirmDialog>
  );
}
