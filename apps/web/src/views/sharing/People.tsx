import type { Place } from '../../places/place';
import { quietly } from '../../state/act';
import { useSession } from '../../state/session';
import { Button } from '../../ui/Button';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Invite } from './Invite';
import { PeopleList } from './PeopleList';
import { ReasonsForm } from './Reasons';
import { usePeople } from './usePeople';

/** Everybody who reaches a folder, and their roles. */
export function People({
  folder,
  name,
  initialNs,
  isOutside = false,
}: {
  folder: Place;
  name: string;
  initialNs: string | undefined;
  /** The folder is closed to the user, who only chooses its members. */
  isOutside?: boolean;
}) {
  const { login } = useSession();
  const { routing, grants, close } = usePeople(folder, initialNs);
  const closed = routing.routes.data?.closed ?? null;
  const routes = routing.routes.data?.routes.filter(({ on }) => on !== 'below') ?? [];
  const join = () => quietly(grants.apply([{ who: login, role: 'manager' }]));
  // The choice would only alarm where no one else can open the parent folder.
  const hasHeirs = routes.some(({ on, role }) => on === 'above' && role !== 'owner');
  const ns = routing.routes.data?.ns ?? routes.find(({ kind }) => kind === 'member')?.ns;
  return (
    <section className="sharing" aria-labelledby="people-title">
      <h3 id="people-title" className="unseen">
        {t('People and groups')}
      </h3>
      <Invite place={folder} name={name} isFolder grants={grants} />
      {isOutside && (
        <div>
          <Button disabled={grants.isBusy} onClick={join}>
            {t('Add me')}
          </Button>
        </div>
      )}
      {closed !== null && (closed || hasHeirs || !close.isIdle) && (
        <label className="closed">
          <input
            type="checkbox"
            checked={!closed}
            disabled={close.isPending}
            onChange={(event) => close.mutate(!event.target.checked)}
          />
          {t('Everyone with access to the parent folder')}
        </label>
      )}
      <ProblemLine error={close.error} />
      <PeopleList routing={routing} grants={grants} />
      {ns !== undefined && routes.some(({ role }) => role !== 'owner') && <ReasonsForm ns={ns} />}
    </section>
  );
}
