import { useMutation, useQueryClient } from '@tanstack/react-query';
import { fetchReceived, leaveFolder, removeLink } from '../../api/sharing';
import type { SharedFile, SharedFolder } from '../../api/schema';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';

/** Confirms leaving a shared folder or file, which the user cannot undo. */
export function LeaveDialog({ item, onClose }: { item: SharedFolder | SharedFile; onClose: () => void }) {
  const client = useQueryClient();
  const isFolder = 'ns' in item;
  const [name, owner] = [quoted(item.name), item.owner_name || item.owner];
  const leave = useMutation({
    mutationFn: async () => {
      await (isFolder ? leaveFolder(item.ns) : removeLink(item.id));
      const received = await fetchReceived();
      client.setQueryData(keys.received, received);
      client.setQueryData(keys.shared, received.namespaces);
      return isFolder && received.namespaces.some(({ ns }) => ns === item.ns);
    },
    onSuccess: (isStillIn) => {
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
          isFolder
            ? 'You will lose access to this folder. Nothing in it will be deleted, and {owner} can share it with you again.'
            : 'You will lose access to this file. It will not be deleted, and {owner} can share it with you again.',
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
