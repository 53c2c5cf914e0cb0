import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { Link2, Link2Off } from 'lucide-react';
import { useState, type SubmitEvent } from 'react';
import { createLink, fetchLinks, removeLink, type NewLink } from '../../api/sharing';
import type { Link, Role } from '../../api/schema';
import type { Place } from '../../places/place';
import { ROLES } from '../../places/rights';
import { refreshFolders } from '../../state/folder';
import { keys } from '../../state/keys';
import { formatTime } from '../../text/text';
import { counted, t } from '../../words/words';
import { Button, IconButton } from '../../ui/Button';
import { Choice, Field } from '../../ui/Field';
import { ProblemLine } from '../../ui/States';
import { LinkLog } from './LinkLog';
import { ROLE_DESCRIPTIONS, roleInSentence } from './roles';
import { NewAddress } from './NewAddress';

const DAY = 24 * 60 * 60 * 1000;
const EXPIRY_CHOICES = [
  ['', t('Never')],
  [String(DAY), t('In a day')],
  [String(7 * DAY), t('In a week')],
  [String(30 * DAY), t('In 30 days')],
  [String(365 * DAY), t('In a year')],
] as const;

/** Share links, which grant access to anyone who holds them. */
export function Links({ place, isFolder }: { place: Place; isFolder: boolean }) {
  const client = useQueryClient();
  const queryKey = keys.links(place);
  const links = useQuery({ queryKey, queryFn: () => fetchLinks(place) });
  // Creating the first link turns the folder into a shared folder.
  const refresh = () => Promise.all([client.invalidateQueries({ queryKey }), refreshFolders(client)]);
  const remove = useMutation({ mutationFn: removeLink, onSuccess: refresh });
  const create = useMutation({ mutationFn: (link: NewLink) => createLink(place, link), onSuccess: refresh });
  const [isFormOpen, setFormOpen] = useState(false);
  return (
    <section className="sharing" aria-labelledby="links-title">
      <h3 id="links-title">{t('Links')}</h3>
      {create.data && (
        <NewAddress label={t('New link')} address={new URL(create.data.url, location.href).href} />
      )}
      {isFormOpen ? (
        <NewLinkForm
          isFolder={isFolder}
          error={create.error}
          isBusy={create.isPending}
          onCancel={() => setFormOpen(false)}
          onCreate={(link) => create.mutate(link, { onSuccess: () => setFormOpen(false) })}
        />
      ) : (
        <Button onClick={() => setFormOpen(true)}>
          <Link2 aria-hidden />
          {t('Create a link')}
        </Button>
      )}
      <ProblemLine error={links.error ?? remove.error} />
      <ul className="rows" aria-label={t('Links')}>
        {links.data?.map((link) => (
          <li key={link.id}>
            <LinkDetails link={link} />
            <IconButton
              label={t('Remove this link')}
              disabled={remove.isPending}
              onClick={() => remove.mutate(link.id)}
            >
              <Link2Off />
            </IconButton>
          </li>
        ))}
      </ul>
    </section>
  );
}

function LinkDetails({ link }: { link: Link }) {
  const { role, created, expires, has_password, download_limit, download_count } = link;
  const downloads = counted(download_count, 'download');
  const more = [
    t('Created {time}', { time: formatTime(created) }),
    expires === null ? t('never expires') : t('expires {time}', { time: formatTime(expires) }),
    has_password ? t('password required') : t('no password'),
    download_limit === null ? downloads : t('{downloads} of {limit}', { downloads, limit: download_limit }),
  ];
  return (
    <div className="rows-text">
      <span>{t('Anyone with the link {may}', { may: roleInSentence(role) })}</span>
      <span className="soft">{more.join(' · ')}</span>
      <LinkLog link={link} />
    </div>
  );
}

interface FormProps {
  isFolder: boolean;
  error: unknown;
  isBusy: boolean;
  onCancel: () => void;
  onCreate: (link: NewLink) => void;
}

function NewLinkForm({ isFolder, error, isBusy, onCancel, onCreate }: FormProps) {
  const [role, setRole] = useState<Role>('viewer');
  const [expiry, setExpiry] = useState<(typeof EXPIRY_CHOICES)[number][0]>('');
  const [password, setPassword] = useState('');
  const [limit, setLimit] = useState('');
  const roles: Role[] = isFolder ? ['viewer', 'uploader', 'editor'] : ['viewer'];
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    onCreate({
      role,
      ...(password !== '' && { password }),
      ...(expiry !== '' && { valid_ms: Number(expiry) }),
      ...(limit !== '' && { download_limit: Number(limit) }),
    });
  };
  return (
    <form className="link-form" onSubmit={send}>
      <Choice
        label={t('Anyone with the link')}
        value={role}
        choices={roles.map((each) => [each, ROLES[each]] as const)}
        onChoose={setRole}
      />
      <Choice label={t('Expires')} value={expiry} choices={EXPIRY_CHOICES} onChoose={setExpiry} />
      <p className="soft link-meaning">{ROLE_DESCRIPTIONS[role]}</p>
      <Field
        label={t('Password (optional)')}
        type="password"
        value={password}
        onChange={(event) => setPassword(event.target.value)}
        autoComplete="new-password"
        autoFocus
      />
      <Field
        label={t('Download limit')}
        type="number"
        min={1}
        max={1_000_000}
        value={limit}
        onChange={(event) => setLimit(event.target.value)}
      />
      <ProblemLine error={error} />
      <div className="dialog-footer">
        <Button onClick={onCancel}>{t('Cancel')}</Button>
        <Button type="submit" variant="main" disabled={isBusy}>
          {t('Create link')}
        </Button>
      </div>
    </form>
  );
}
