import { useMutation } from '@tanstack/react-query';
import { useState, type SubmitEvent } from 'react';
import { importAccounts } from '../../../api/organisation';
import { useSite } from '../../../state/site';
import { Button } from '../../../ui/Button';
import { Dialog } from '../../../ui/Dialog';
import { Tick } from '../../../ui/Tick';
import { t } from '../../../words/words';
import { useRefreshAccounts } from '../useAccounts';
import { ImportPreview } from './ImportPreview';
import { ImportProblem } from './ImportProblem';
import { ImportResult } from './ImportResult';
import { ListField, type List } from './ListField';
import { useLeaveWarning } from './useLeaveWarning';

/** Imports a list of people: first as a preview, and then exactly the list that was previewed. */
export function ImportDialog({ onClose }: { onClose: () => void }) {
  const { can_send_mail } = useSite();
  const refresh = useRefreshAccounts();
  const [list, setList] = useState<List>('');
  const [complete, setComplete] = useState(false);
  const [wantsWelcome, setWantsWelcome] = useState(true);
  const options = { complete, welcome: wantsWelcome && can_send_mail };
  const preview = useMutation({
    mutationFn: async () => {
      const content = new Blob([typeof list === 'string' ? list : await list.arrayBuffer()]);
      return { content, plan: await importAccounts(content, { ...options, apply: false }) };
    },
  });
  const apply = useMutation({
    mutationFn: (content: Blob) => importAccounts(content, { ...options, apply: true }),
    onSettled: () => void refresh(),
    gcTime: 0,
  });
  useLeaveWarning(apply.isPending);
  if (apply.data) return <ImportResult result={apply.data} isWelcoming={options.welcome} onClose={onClose} />;
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    preview.mutate();
  };
  const back = () => {
    preview.reset();
    apply.reset();
  };
  return (
    // The answer to a running import holds passwords that are sent only once.
    <Dialog title={t('Import people')} onClose={() => apply.isPending || onClose()} isWide>
      {preview.data ? (
        <ImportPreview
          plan={preview.data.plan}
          isWelcoming={options.welcome}
          isBusy={apply.isPending}
          error={apply.error}
          onApply={() => apply.mutate(preview.data.content)}
          onBack={back}
        />
      ) : (
        <form className="dialog-page-form" onSubmit={send}>
          <fieldset className="dialog-page-form import-fields" disabled={preview.isPending}>
            <ListField list={list} onChange={setList} />
            <Tick
              label={t('Send each new person a welcome email')}
              note={
                can_send_mail
                  ? t('It has a link for choosing a password. Otherwise you download their first passwords.')
                  : t('Email is not set up, so you download their first passwords.')
              }
              isTicked={options.welcome}
              disabled={!can_send_mail}
              onChange={setWantsWelcome}
            />
            <Tick
              label={t('The list is complete')}
              note={t('Whoever came from an earlier list and is missing from this one is disabled.')}
              isTicked={complete}
              onChange={setComplete}
            />
          </fieldset>
          <ImportProblem error={preview.error} />
          <div className="dialog-footer">
            <Button onClick={onClose}>{t('Cancel')}</Button>
            <Button type="submit" variant="main" disabled={preview.isPending || list === ''}>
              {t('Preview')}
            </Button>
          </div>
        </form>
      )}
    </Dialog>
  );
}
