import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { changeTeam } from '../../../api/organisation';
import type { TeamCondition, TeamUpdate } from '../../../api/schema';
import { quoted } from '../../../text/text';
import { Field } from '../../../ui/Field';
import { Tick } from '../../../ui/Tick';
import { t, type Words } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import type { AccountDialogProps } from '../AccountDialog';
import { RenameDialog } from '../RenameDialog';
import { useRefreshAccounts } from '../useAccounts';

function useTeamChange({ account, onClose }: AccountDialogProps) {
  const refresh = useRefreshAccounts();
  return useMutation({
    mutationFn: (update: TeamUpdate) => changeTeam(account.login, update),
    onSuccess: onClose,
    onSettled: () => void refresh(),
  });
}

/** Changes what a team folder is called, also in its members' files. */
export function RenameTeam({ account, onClose }: AccountDialogProps) {
  const refresh = useRefreshAccounts();
  return (
    <RenameDialog
      title={t('Rename the team folder {name}', { name: quoted(account.name) })}
      name={account.name}
      note={t('Members who have renamed the folder themselves keep their name for it.')}
      onRename={(name) => changeTeam(account.login, { name })}
      refresh={refresh}
      onClose={onClose}
    />
  );
}

const STATES: Record<TeamCondition, { title: Words; what: string; submit: string }> = {
  archived: {
    title: 'Archive the team folder {name}?',
    what: t('Its members and links still read it, and nobody can change anything in it.'),
    submit: t('Archive the folder'),
  },
  deleted: {
    title: 'Delete the team folder {name}?',
    what: t(
      'It leaves the files and devices of its members, and its links pause. You can restore it for 30 days, after which it is deleted forever, unless it is held.',
    ),
    submit: t('Delete'),
  },
  active: {
    title: 'Restore the team folder {name}?',
    what: t('Its members and links can use it as before.'),
    submit: t('Restore'),
  },
};

function SetTeamState({ state, ...props }: AccountDialogProps & { state: TeamCondition }) {
  const { title, what, submit } = STATES[state];
  const change = useTeamChange(props);
  return (
    <ConfirmDialog
      title={t(title, { name: quoted(props.account.name) })}
      submit={submit}
      isDangerous={state === 'deleted'}
      isBusy={change.isPending}
      error={change.error}
      onSubmit={() => change.mutate({ state })}
      onClose={props.onClose}
    >
      <p>{what}</p>
    </ConfirmDialog>
  );
}

export function ArchiveTeam(props: AccountDialogProps) {
  return <SetTeamState state="archived" {...props} />;
}

export function DeleteTeam(props: AccountDialogProps) {
  return <SetTeamState state="deleted" {...props} />;
}

export function RestoreTeam(props: AccountDialogProps) {
  return <SetTeamState state="active" {...props} />;
}

/** Editors' links, and the folder's name in S3. */
export function TeamSettings(props: AccountDialogProps) {
  const { name, team } = props.account;
  const change = useTeamChange(props);
  const [editorLinks, setEditorLinks] = useState(team?.editor_links ?? false);
  const [bucket, setBucket] = useState(team?.bucket ?? '');
  const isBucket = typeof team?.bucket === 'string';
  const submit = () =>
    change.mutate({
      ...(editorLinks !== team?.editor_links && { editor_links: editorLinks }),
      ...(!isBucket && bucket.trim() !== '' && { bucket: bucket.trim() }),
    });
  return (
    <ConfirmDialog
      title={t('Settings of {name}', { name: quoted(name) })}
      submit={t('Save')}
      isBusy={change.isPending}
      error={change.error}
      onSubmit={submit}
      onClose={props.onClose}
    >
      <Tick
        label={t('Editors may create links for viewing')}
        isTicked={editorLinks}
        onChange={setEditorLinks}
      />
      <Field
        label={t('S3 bucket name (optional)')}
        note={t('Its members then reach it with their S3 keys. The name cannot be changed later.')}
        value={bucket}
        onChange={({ target }) => setBucket(target.value)}
        disabled={isBucket}
      />
    </ConfirmDialog>
  );
}
