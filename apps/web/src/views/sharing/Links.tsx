import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { Link2 } from 'lucide-react';
import { useState, type SubmitEvent } from 'react';
import { createLink, fetchLinks, type NewLink } from '../../api/sharing';
import type { Role } from '../../api/schema';
import type { Place } from '../../places/place';
import { ROLES } from '../../places/rights';
import { refreshFolders } from '../../state/folder';
import { keys } from '../../state/keys';
import { t } from '../../words/words';
import { Button } from '../../ui/Button';
import { Choice, Field } from '../../ui/Field';
import { ProblemLine } from '../../ui/States';
import { toField } from '../history/moment';
import { LinkRow } from './LinkRow';
import { ROLE_DESCRIPTIONS } from './roles';
import { NewAddress } from './NewAddress';

const DAY = 24 * 60 * 60 * 1000;
const EXPIRY_CHOICES = [
  ['', t('Never')],
  [String(DAY), t('In a day')],
  [String(7 * DAY), t('In a week')],
  [String(30 * DAY), t('In 30 days')],
  [String(365 * DAY), t('In a year')],
  ['date', t('On a date')],
] as const;

/** Share links, which grant access to anyone who holds them. */
export function Links({ place, isFolder }: { place: Place; isFolder: boolean }) {
  const client = useQueryClient();
  const links = useQuery({ queryKey: keys.links(place), queryFn: () => fetchLinks(place) });
  // Creating the first link turns the folder into a shared folder.
  const refresh = () =>
    Promise.all([client.invalidateQueries({ queryKey: keys.allLinks }), refreshFolders(client)]);

  const create = useMutation({ mutationFn: (link: NewLink) => createLink(place, link), onSuccess: refresh });
  const [isFormOpen, setFormOpen] = useState(false);
  return (
    <section className="sharing" aria-labelledby="links-title">
      <h3 id="links-title">{t('Links')}</h3>
      {create.data && links.data?.some(({ id }) => id === create.data.id) && (
        <NewAddress
          key={create.data.id}
          label={t('New link')}
          address={new URL(create.data.url, location.href).href}
        />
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
      <ProblemLine error={links.error} />
      <ul className="rows sharing-list" aria-label={t('Links')}>
        {links.data?.map((link) => (
          <LinkRow key={link.id} link={link} />
        ))}
      </ul>
    </section>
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
  const [today] = useState(() => toField(Date.now()).slice(0, 10));
  const [date, setDate] = useState('');
  const [password, setPassword] = useState('');
  const [limit, setLimit] = useState('');
  const roles: Role[] = isFolder ? ['viewer', 'uploader', 'editor'] : ['viewer'];
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    onCreate({
      role,
      ...(password !== '' && { password }),
      ...(expiry !== '' && { valid_ms: expiry === 'date' ? timeUntilEndOf(date) : Number(expiry) }),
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
      {expiry === 'date' && (
        <div className="link-date">
          <Field
            label={t('Last day')}
            type="date"
            min={today}
            max="9999-12-31"
            value={date}
            onChange={(event) => setDate(event.target.value)}
            required
          />
        </div>
      )}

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

/** Milliseconds until a day ends in the local time zone. */
function timeUntilEndOf(date: string): number {
  return Math.max(1, new Date(`${date}T23:59:00`).getTime() - Date.now());
}
