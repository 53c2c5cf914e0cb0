import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { actOnAccount } from '../../../api/organisation';
import { notify } from '../../../state/notices';
import { Field } from '../../../ui/Field';
import { counted, t } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import { fromField, toField } from '../../history/moment';
import type { AccountDialogProps } from '../AccountDialog';
import { describeAccounts } from '../accountText';
import { useAction } from './useAction';

const HOUR = 3_600_000;

/** Undoes all changes to an account's files since a time, once it has counted them. */
export function RewindPerson({ account, onClose }: AccountDialogProps) {
  const [text, setText] = useState(() => toField(Date.now() - HOUR));
  const time = fromField(text);
  const preview = useMutation({
    mutationFn: (time: number) => actOnAccount(account.login, { action: 'rewind', time, apply: false }),
  });
  const rewind = useAction(account.login, ({ count }) => {
    notify(t('The rewind of {changes} has started.', { changes: counted(count, 'change') }));
    onClose();
  });
  const count = preview.data?.count;
  const submit = () => {
    if (time === undefined) return;
    if (count) rewind.mutate({ action: 'rewind', time, apply: true });
    else preview.mutate(time);
  };
  return (
    <ConfirmDialog
      title={t('Rewind the files of {who}', { who: describeAccounts([account]) })}
      submit={count ? t('Start the rewind') : t('Count the changes')}
      isDangerous={Boolean(count)}
      isBusy={preview.isPending || rewind.isPending}
      error={preview.error ?? rewind.error}
      onSubmit={submit}
      onClose={onClose}
    >
      <Field
        label={t('Undo everybody’s changes after')}
        type="datetime-local"
        value={text}
        onChange={({ target }) => {
          setText(target.value);
          preview.reset();
          rewind.reset();
        }}
        required
      />
      {count !== undefined && (
        <p role="status">
          {count === 0
            ? t('Nothing has changed since then.')
            : t('This undoes {changes}.', { changes: counted(count, 'change') })}
        </p>
      )}
    </ConfirmDialog>
  );
}
