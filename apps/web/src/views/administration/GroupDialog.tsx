import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { Pencil, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { changeMembers, fetchMembers, removeGroup } from '../../api/administration';
import { Problem, toProblem } from '../../api/problem';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { useGroupLabels, useGroups } from '../sharing/useGroups';
import { SOURCES } from './accountText';
import { AddMembers } from './AddMembers';
import { QueryResult } from './QueryResult';
import { Members } from './Members';
import { RenameGroup } from './RenameGroup';
import { ConfirmDialog } from '../account/ConfirmDialog';

export interface MemberChange {
  add?: string[];
  as_managers?: boolean;
  remove?: string[];
}

/** A group's members and managers. */
export function GroupDialog({ group, onClose }: { group: string; onClose: () => void }) {
  const client = useQueryClient();
  const queryKey = keys.members(group);
  const members = useQuery({ queryKey, queryFn: () => fetchMembers(group) });
  const change = useMutation({
    mutationFn: async (update: MemberChange) => {
      const { results } = await changeMembers(group, update);
      const who = [...(update.add ?? []), ...(update.remove ?? [])];
      const refused = results.findIndex(({ ok }) => !ok);
      const problem = results[refused]?.problem;
      if (problem) throw toProblem(`${who[refused] ?? ''}: ${new Problem(problem).message}`);
    },
    onSettled: () =>
      Promise.all([
        client.invalidateQueries({ queryKey }),
        client.invalidateQueries({ queryKey: keys.groups }),
        client.invalidateQueries({ queryKey: keys.allAccounts }),
      ]),
  });
  const label = useGroupLabels()(group);
  const source = useGroups().data?.find(({ name }) => name === group)?.source;
  const [step, setStep] = useState<'rename' | 'delete'>();
  const back = () => setStep(undefined);
  if (step === 'rename') return <RenameGroup group={group} label={label} onClose={back} />;
  if (step === 'delete') return <DeleteGroup group={group} label={label} onBack={back} onClose={onClose} />;
  return (
    <Dialog title={t('Group {name}', { name: quoted(label) })} onClose={onClose} isWide>
      {source && <p className="soft">{SOURCES[source]}</p>}
      <AddMembers isBusy={change.isPending} onAdd={change.mutateAsync} />
      <ProblemLine error={change.error} />
      <QueryResult query={members}>
        {(all) => (
          <Members members={all} isBusy={change.isPending} onChange={(update) => change.mutate(update)} />
        )}
      </QueryResult>
      <div className="group-foot">
        <Button variant="quiet" onClick={() => setStep('rename')}>
          <Pencil aria-hidden />
          {t('Rename')}
        </Button>
        <Button variant="quiet" className="group-end" onClick={() => setStep('delete')}>
          <Trash2 aria-hidden />
          {t('Delete this group')}
        </Button>
      </div>
    </Dialog>
  );
}

interface DeleteProps {
  group: string;
  label: string;
  onBack: () => void;
  onClose: () => void;
}

function DeleteGroup({ group, label, onBack, onClose }: DeleteProps) {
  const client = useQueryClient();
  const remove = useMutation({
    mutationFn: () => removeGroup(group),
    onSuccess: () => {
      void client.invalidateQueries({ queryKey: keys.groups });
      notify(t('Deleted the group {name}.', { name: quoted(label) }));
      onClose();
    },
  });
  return (
    <ConfirmDialog
      title={t('Delete {who}?', { who: quoted(label) })}
      submit={t('Delete')}
      isDangerous
      isBusy={remove.isPending}
      error={remove.error}
      onSubmit={() => remove.mutate()}
      onClose={onBack}
    >
      <p>
        {t(
          'Members will lose any access they have only through this group. Their accounts are kept. This cannot be undone.',
        )}
      </p>
    </ConfirmDialog>
  );
}
