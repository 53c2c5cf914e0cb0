import { useMutation, useQueryClient } from '@tanstack/react-query';
import { fetchShared, leaveFolder } from '../../api/sharing';
import type { SharedFolder } from '../../api/schema';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';

/** Confirms leaving a shared folder, which the user cannot undo. */
export function LeaveDialog({ folder, onClose }: { folder: SharedFolder; onClose: () => void }) {
  const client = useQueryClient();
  const { ns, owner } = folder;
  const name = quoted(folder.name);
  const leave = useMutation({
    mutationFn: async () => {
      await leaveFolder(ns);
      const shared = await fetchShared();
      client.setQueryData(keys.shared, shared);
      return shared;
    },
    onSuccess: (shared) => {
      const isStillIn = shared.some((each) => each.ns === ns);
      notify(
        isStillIn
          ? t('You still have access to {name} through one of your groups.', { name })
          : t('You have left {name}.', { name }),
      );
      onClose();
    },
  });
  return (
    <Dialog title={t('Leave {name}?', { name })} onClose={onClose}>
      <p>
        {t(
          'You will lose access to this folder. Nothing in it will be deleted, and {owner} can share it with you again.',
          { owner },
        )}
      </p>
      <ProblemLine error={leave.error} />
      <div className="dialog-footer">
        <Button onClick={onClose} data-first>
          {t('Cancel')}
        </Button>
        <Button variant="danger" disabled={leave.isPending} onClick={() => leave.mutate()}>
          {t('Leave')}
        </Button>
      </div>
    </Dialog>
  );
}
