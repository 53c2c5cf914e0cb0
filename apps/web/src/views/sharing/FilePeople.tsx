import { useQuery } from '@tanstack/react-query';
import { toProblem, type Problem } from '../../api/problem';
import { changeLink, createLink, fetchLinks } from '../../api/sharing';
import type { Place } from '../../places/place';
import { keys } from '../../state/keys';
import { t } from '../../words/words';
import { GROUP } from './Avatar';
import { Invite } from './Invite';
import { PeopleList } from './PeopleList';
import { useGrants, type RoleChange } from './useGrants';
import { useRoutes } from './useRoutes';

/** Everybody who reaches a file: those who were given it, and those with access to its folder. */
export function FilePeople({ file, name }: { file: Place; name: string }) {
  const routing = useRoutes(file);
  const links = useQuery({ queryKey: keys.links(file), queryFn: () => fetchLinks(file) }).data ?? [];
  const grants = useGrants(async (changes, terms) => {
    const problems: (Problem | undefined)[] = [];
    const shareWith = async ({ who, role }: RoleChange) => {
      if (GROUP.test(who)) throw new Error(t('Groups can be given folders, but not single files.'));
      const held = links.find((each) => each.with?.login === who && !each.is_lapsed);
      if (held === undefined || (terms.only_new && held.role !== role))
        await createLink(file, { role: role ?? 'viewer', with: who, ...terms });
      else await changeLink(held.id, { role, message: terms.message });
    };
    for (const change of changes) problems.push(await shareWith(change).then(() => undefined, toProblem));
    await routing.refresh();
    return problems;
  });
  return (
    <section className="sharing" aria-labelledby="people-title">
      <h3 id="people-title" className="unseen">
        {t('People')}
      </h3>
      <Invite place={file} name={name} isFolder={false} grants={grants} />
      <PeopleList routing={routing} grants={grants} />
    </section>
  );
}
