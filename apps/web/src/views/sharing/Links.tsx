import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { Inbox, Link2 } from 'lucide-react';
import { useState } from 'react';
import type { Link, LinkChanges, Role } from '../../api/schema';
import { createLink, fetchLinks } from '../../api/sharing';
import type { Place } from '../../places/place';
import { refreshFolders } from '../../state/folder';
import { keys } from '../../state/keys';
import { Button } from '../../ui/Button';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { EditLink, LinkForm } from './LinkForm';
import { LinkRow } from './LinkRow';
import { NewAddress } from './NewAddress';

/** Share links, which grant access to anyone who holds them. */
export function Links({ place, isFolder }: { place: Place; isFolder: boolean }) {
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
          isFolder={isFolder}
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
          {isFolder && (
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
      </div>
    </section>
  );
}
