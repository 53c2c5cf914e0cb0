import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { Inbox, Link2 } from 'lucide-react';
import { useState } from 'react';
import type { Link, LinkChanges, Role } from '../../api/schema';
import { allowEditorLinks, createLink, fetchLinks } from '../../api/sharing';
import type { Place } from '../../places/place';
import { refreshFolders } from '../../state/folder';
import { keys } from '../../state/keys';
import { Button } from '../../ui/Button';
import { ProblemLine } from '../../ui/States';
import { Tick } from '../../ui/Tick';
import { t } from '../../words/words';
import { EditLink, LinkForm } from './LinkForm';
import { LinkRow } from './LinkRow';
import { NewAddress } from './NewAddress';
import { useEditorLinks } from './useEditorLinks';

interface Props {
  place: Place;
  isFolder: boolean;
  /** A team's editor makes only links for viewing. */
  isEditor: boolean;
}

/** Share links, which grant access to anyone who holds them. */
export function Links({ place, isFolder, isEditor }: Props) {
  const client = useQueryClient();
  const links = useQuery({ queryKey: keys.links(place), queryFn: () => fetchLinks(place) });
  const [form, setForm] = useState<{ role: Role } | { link: Link }>();
  const close = () => setForm(undefined);
  const create = useMutation({
    mutationFn: ({ role, expires, message, ...rest }: LinkChanges) =>
      createLink(place, {
        ...rest,
        role: role ?? 'viewer',
        ...(message && { message }),
        ...(expires && { valid_ms: Math.max(1, expires - Date.now()) }),
      }),
    // Creating the first link turns the folder into a shared folder.
    onSuccess: () =>
      Promise.all([client.invalidateQueries({ queryKey: keys.allLinks }), refreshFolders(client)]),
  });
  const begin = (role: Role) => {
    create.reset();
    setForm({ role });
  };
  const shown = links.data
    ?.filter((link) => link.kind !== 'file_share')
    .toSorted((a, b) => b.created - a.created);
  return (
    <section className="sharing links" aria-labelledby="links-title">
      <h3 id="links-title">{form && 'link' in form ? t('Edit link') : t('Links')}</h3>
      {form && 'link' in form && <EditLink link={form.link} onClose={close} />}
      {form && 'role' in form && (
        <LinkForm
          isFolder={isFolder && !isEditor}
          start={form}
          submit={t('Create public link')}
          error={create.error}
          isBusy={create.isPending}
          onCancel={close}
          onSubmit={(settings) => create.mutate(settings, { onSuccess: close })}
        />
      )}
      {/* Hidden, not removed, so that the focus can return to the button that opened the form. */}
      <div className="links-overview" hidden={form !== undefined}>
        <div className="links-buttons">
          <Button onClick={() => begin('viewer')}>
            <Link2 aria-hidden />
            {t('Create a public link')}
          </Button>
          {isFolder && !isEditor && (
            <Button onClick={() => begin('uploader')}>
              <Inbox aria-hidden />
              {t('Request files')}
            </Button>
          )}
        </div>
        {create.data && shown?.some(({ id }) => id === create.data.id) && (
          <NewAddress key={create.data.id} label={t('New public link')} address={create.data.url} />
        )}
        <ProblemLine error={links.error} />
        {shown?.length === 0 && (
          <p className="soft sharing-note">{t('A link works for anyone who has it, without an account.')}</p>
        )}
        <ul className="rows sharing-list" aria-label={t('Links')}>
          {shown?.map((link) => (
            <LinkRow key={link.id} link={link} onEdit={() => setForm({ link })} />
          ))}
        </ul>
        {isFolder && !isEditor && <EditorsChoice place={place} />}
      </div>
    </section>
  );
}

/** Lets a team's manager decide whether its editors may have links. */
function EditorsChoice({ place }: { place: Place }) {
  const client = useQueryClient();
  const editors = useEditorLinks(place);
  const allow = useMutation({
    mutationFn: ([team, areAllowed]: [string, boolean]) => allowEditorLinks(team, areAllowed),
    onSettled: () => client.invalidateQueries({ queryKey: keys.allLinks }),
  });
  if (!editors?.may_decide || editors.team === null) return null;
  const { team } = editors;
  return (
    <>
      <Tick
        label={t('Editors may create links for viewing')}
        note={t('This holds for the whole team folder. Turning it off pauses their links.')}
        isTicked={allow.isPending ? allow.variables[1] : editors.are_allowed}
        onChange={(areAllowed) => allow.mutate([team, areAllowed])}
      />
      <ProblemLine error={allow.error} />
    </>
  );
}
