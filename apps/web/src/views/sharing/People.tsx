import { useState } from 'react';
import type { Role } from '../../api/schema';
import { parentOf, type Place } from '../../places/place';
import { notify } from '../../state/notices';
import { useSession } from '../../state/session';
import { Failed, Loading, ProblemLine } from '../../ui/States';
import { counted, t } from '../../words/words';
import { Invite } from './Invite';
import { PeopleList } from './PeopleList';
import { ReasonsForm } from './Reasons';
import { Invitee } from './Invitee';
import { usePeople, type Refused, type RoleChange } from './usePeople';
import { useReach } from './useReach';

/** A folder's members and their roles. */
export function People({ folder, initialNs }: { folder: Place; initialNs: string | undefined }) {
  const { login } = useSession();
  const { ns, access, change, close } = usePeople(folder, initialNs);
  const above = useReach(parentOf(folder), folder.path !== '/' && access.data?.closed === false).data ?? [];
  // The choice would only alarm where no one else can open the parent folder.
  const hasHeirs = above.length > 1 || above.some(({ grants }) => grants.length > 0);
  const isChoiceShown = access.data?.closed === true || hasHeirs || !close.isIdle;
  const [refused, setRefused] = useState<Refused[]>([]);
  const applyChanges = async (
    changes: RoleChange[],
    shouldKeep: (refused: Refused) => boolean = () => true,
  ) => {
    const done = await change.mutateAsync(changes);
    const requested = new Set(changes.map(({ who }) => who));
    setRefused((before) => [
      ...before.filter((each) => shouldKeep(each) && !requested.has(each.who)),
      ...done.refused,
    ]);
    return done;
  };
  const grantAccess = async (who: string, role: Role | null) => {
    const [first] = (await change.mutateAsync([{ who, role }])).refused;
    if (first !== undefined) throw new Error(first.reason);
  };
  const invite = async (changes: RoleChange[]) => {
    // Invalid names have been corrected in the field. Unknown email addresses stay until they are invited.
    const done = await applyChanges(changes, ({ isInvitable }) => isInvitable);
    return done.refused.filter(({ isInvitable }) => !isInvitable).map(({ who }) => who);
  };
  const setRole = async (who: string, role: Role | null) => {
    const { sessions, refused } = await applyChanges([{ who, role }]);
    if (role !== null || refused.length > 0) return;
    const closedNote =
      sessions > 0
        ? ` ${t('{connections} closed.', { connections: counted(sessions, 'open connection') })}`
        : '';
    notify(t('{who} no longer has access.', { who }) + closedNote);
  };
  return (
    <section className="sharing" aria-labelledby="people-title">
      <h3 id="people-title">{t('People and groups')}</h3>
      <Invite
        what={`${login} ${folder.ns ?? ''} ${folder.path}`}
        isBusy={change.isPending}
        onInvite={invite}
      />
      <ProblemLine error={change.error} />
      {refused.length > 0 && (
        <ul className="refusals" aria-label={t('Not added')}>
          {refused.map(({ who, role, reason, isInvitable }) => (
            <li key={who}>
              {isInvitable ? (
                <Invitee email={who} onInvited={(login) => grantAccess(login, role)} />
              ) : (
                <>
                  <b>{who}</b> <span className="soft">{reason}</span>
                </>
              )}
            </li>
          ))}
        </ul>
      )}
      {access.error && <Failed error={access.error} onRetry={access.refetch} />}
      {access.isLoading && <Loading />}
      {ns !== undefined && access.data && isChoiceShown && (
        <label className="closed">
          <input
            type="checkbox"
            checked={!access.data.closed}
            disabled={close.isPending}
            onChange={(event) => close.mutate({ ns, closed: !event.target.checked })}
          />
          {t('Everyone with access to the parent folder')}
        </label>
      )}
      <ProblemLine error={close.error} />
      <PeopleList
        owner={access.data?.owner ?? login}
        ns={ns}
        access={access.data}
        isBusy={change.isPending}
        onRole={(who, role) => void setRole(who, role).catch(() => undefined)}
      />
      {ns !== undefined && access.data && <ReasonsForm ns={ns} />}
    </section>
  );
}
