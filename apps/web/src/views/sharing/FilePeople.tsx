import { useQuery, useQueryClient } from '@tanstack/react-query';
import { UserMinus } from 'lucide-react';
import { toProblem, type Problem } from '../../api/problem';
import type * as schema from '../../api/schema';
import { changeLink, createLink, fetchLinks } from '../../api/sharing';
import type { Place } from '../../places/place';
import { ROLES } from '../../places/rights';
import { keys } from '../../state/keys';
import { IconButton } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { Name } from '../../ui/Name';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Avatar, GROUP } from './Avatar';
import { Invite } from './Invite';
import { useRemoveLink } from './LinkRow';
import { FILE_ROLES } from './roles';
import { useGrants, type Grants, type RoleChange } from './useGrants';
import { nameOfPerson, notesOn } from './useNames';

/** The people who were given a single file. Each has a link that works only for them. */
export function FilePeople({ file }: { file: Place }) {
  const client = useQueryClient();
  const links = useQuery({ queryKey: keys.links(file), queryFn: () => fetchLinks(file) }).data ?? [];
  const grants = useGrants(async (changes, terms) => {
    const problems: (Problem | undefined)[] = [];
    const shareWith = async ({ who, role }: RoleChange) => {
      if (GROUP.test(who)) throw new Error(t('Groups can be given folders, but not single files.'));
      const link = links.find((each) => each.with?.login === who);
      if (link === undefined) await createLink(file, { role: role ?? 'viewer', with: who, ...terms });
      else await changeLink(link.id, { role, message: terms.message });
    };
    for (const change of changes) problems.push(await shareWith(change).then(() => undefined, toProblem));
    await client.invalidateQueries({ queryKey: keys.allLinks });
    return problems;
  });
  return (
    <section className="sharing" aria-labelledby="people-title">
      <h3 id="people-title" className="unseen">
        {t('People')}
      </h3>
      <Invite place={file} isFolder={false} grants={grants} />
      <ul className="rows sharing-list" aria-label={t('People with access')}>
        {links.map(
          (link) => link.with && <Recipient key={link.id} link={link} person={link.with} grants={grants} />,
        )}
      </ul>
      <p className="soft sharing-note">{t('Everyone with access to its folder can open it too.')}</p>
    </section>
  );
}

interface RecipientProps {
  link: schema.Link;
  person: schema.NamedPerson;
  grants: Grants;
}

function Recipient({ link, person, grants }: RecipientProps) {
  const remove = useRemoveLink(link);
  const who = nameOfPerson(person);
  return (
    <li>
      <Avatar who={who} />
      <div className="rows-text">
        <Name>{who}</Name>
        <span className="soft">{notesOn(person.login, person.name, person.invited_by).join(' · ')}</span>
        <ProblemLine error={remove.error} />
      </div>
      <span className="person-actions">
        <Choice
          label={t('Access level for {who}', { who })}
          isLabelVisible={false}
          value={link.role}
          choices={FILE_ROLES.map((each) => [each, ROLES[each]] as const)}
          onChoose={(role) => void grants.apply([{ who: person.login, role }]).catch(() => undefined)}
          disabled={grants.isBusy}
        />
        <IconButton
          label={t('Remove {who}', { who })}
          disabled={remove.isPending}
          onClick={() => remove.mutate()}
        >
          <UserMinus />
        </IconButton>
      </span>
    </li>
  );
}
