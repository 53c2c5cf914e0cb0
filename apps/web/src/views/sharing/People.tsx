import type { AccessLine, Role } from '../../api/schema';
import { parentOf, type Place } from '../../places/place';
import { notify } from '../../state/notices';
import { Failed, Loading, ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Invite } from './Invite';
import { PeopleList } from './PeopleList';
import { ReasonsForm } from './Reasons';
import { usePeople } from './usePeople';
import { useReach } from './useReach';

/** A folder's members and their roles. */
export function People({ folder, initialNs }: { folder: Place; initialNs: string | undefined }) {
  const { ns, access, grants, close } = usePeople(folder, initialNs);
  const above = useReach(parentOf(folder), folder.path !== '/' && access.data?.closed === false).data ?? [];
  // The choice would only alarm where no one else can open the parent folder.
  const hasHeirs = above.length > 1 || above.some((each) => each.grants.length > 0);
  const isChoiceShown = access.data?.closed === true || hasHeirs || !close.isIdle;
  const setRole = async ({ who, name }: AccessLine, role: Role | null) => {
    const refused = await grants.apply([{ who, role }]);
    if (role === null && refused.length === 0) notify(t('{who} no longer has access.', { who: name || who }));
  };
  return (
    <section className="sharing" aria-labelledby="people-title">
      <h3 id="people-title" className="unseen">
        {t('People and groups')}
      </h3>
      <Invite place={folder} isFolder grants={grants} />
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
        ns={ns}
        access={access.data}
        isBusy={grants.isBusy}
        onRole={(grant, role) => void setRole(grant, role).catch(() => undefined)}
      />
      {ns !== undefined && access.data && <ReasonsForm ns={ns} />}
    </section>
  );
}
