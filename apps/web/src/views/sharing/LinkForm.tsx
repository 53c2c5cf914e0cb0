import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { useEffect, useRef, useState, type SubmitEvent } from 'react';
import type { Link, LinkChanges, Role } from '../../api/schema';
import { changeLink, fetchLinkDemands } from '../../api/sharing';
import { ROLES } from '../../places/rights';
import { keys } from '../../state/keys';
import { Button } from '../../ui/Button';
import { Choice, Field } from '../../ui/Field';
import { ProblemLine } from '../../ui/States';
import { counted, t } from '../../words/words';
import { toField } from '../history/moment';
import { MessageField } from './MessageField';
import { ROLE_DESCRIPTIONS } from './roles';

const DAY = 24 * 60 * 60 * 1000;
const EXPIRY_CHOICES = [
  ['', t('Never')],
  [String(DAY), t('In a day')],
  [String(7 * DAY), t('In a week')],
  [String(30 * DAY), t('In 30 days')],
  [String(365 * DAY), t('In a year')],
  ['date', t('On a date')],
] as const;

/** Changes a link. Its address stays the same. */
export function EditLink({ link, onClose }: { link: Link; onClose: () => void }) {
  const client = useQueryClient();
  const change = useMutation({
    mutationFn: (settings: LinkChanges) => changeLink(link.id, settings),
    onSuccess: () => client.invalidateQueries({ queryKey: keys.allLinks }),
  });
  return (
    <LinkForm
      isFolder={!link.is_file}
      start={link}
      submit={t('Save')}
      error={change.error}
      isBusy={change.isPending}
      onCancel={onClose}
      onSubmit={(settings) => change.mutate(settings, { onSuccess: onClose })}
    />
  );
}

interface Props {
  isFolder: boolean;
  start: Partial<Link> & { role: Role };
  submit: string;
  error: unknown;
  isBusy: boolean;
  onCancel: () => void;
  /** An untouched password or expiry is left out. */
  onSubmit: (settings: LinkChanges) => void;
}

export function LinkForm({ isFolder, start, submit, error, isBusy, onCancel, onSubmit }: Props) {
  const startDate = start.expires ? dateOf(start.expires) : '';
  const [role, setRole] = useState(start.role);
  const [expiry, setExpiry] = useState<string>(startDate && 'date');
  const [today] = useState(() => dateOf(Date.now()));
  const [date, setDate] = useState(startDate);
  const [password, setPassword] = useState('');
  const [isPasswordRemoved, setPasswordRemoved] = useState(false);
  const [limit, setLimit] = useState(String(start.download_limit ?? ''));
  const [message, setMessage] = useState(start.message ?? '');
  const roles = rolesOf(start, isFolder);
  const demands = useQuery({ queryKey: keys.linkDemands, queryFn: fetchLinkDemands, staleTime: 0 }).data;
  const needsPassword = demands?.needs_password === true || start.stopped_by === 'password';
  const firstPassword = needsPassword ? t('Password (required)') : t('Password (optional)');
  const days = demands?.days_max ?? undefined;
  const expiries = EXPIRY_CHOICES.flatMap(([value, label]): (readonly [string, string])[] => {
    if (days === undefined || value === 'date') return [[value, label]];
    if (value === '')
      return [[value, t('After {days}, by your organisation’s rule', { days: counted(days, 'day') })]];
    return Number(value) <= days * DAY ? [[value, label]] : [];
  });
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    onSubmit({
      role,
      message: message.trim(),
      download_limit: limit === '' ? null : Number(limit),
      ...(isPasswordRemoved ? { password: null } : password !== '' && { password }),
      ...((expiry !== 'date' || date !== startDate) && { expires: endOf(expiry, date) }),
    });
  };
  return (
    <form className="link-form" onSubmit={send} ref={useFocusWithin()}>
      <Choice
        label={t('Anyone with the link')}
        value={role}
        choices={roles.map((each) => [each, ROLES[each]] as const)}
        onChoose={setRole}
      />
      <Choice label={t('Expires')} value={expiry} choices={expiries} onChoose={setExpiry} />
      {isFolder && <p className="soft link-meaning">{ROLE_DESCRIPTIONS[role]}</p>}
      {expiry === 'date' && (
        <div className="link-fields">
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
      <div className="link-fields">
        <Field
          label={start.has_password ? t('New password') : firstPassword}
          type="password"
          value={password}
          placeholder={start.has_password && !isPasswordRemoved ? t('Unchanged') : undefined}
          disabled={isPasswordRemoved}
          onChange={(event) => setPassword(event.target.value)}
          autoComplete="new-password"
        />
        {role !== 'uploader' && (
          <Field
            label={t('Download limit')}
            type="number"
            min={1}
            max={1_000_000}
            value={limit}
            onChange={(event) => setLimit(event.target.value)}
          />
        )}
      </div>
      {start.has_password && !needsPassword && (
        <label className="closed">
          <input
            type="checkbox"
            checked={isPasswordRemoved}
            onChange={(event) => setPasswordRemoved(event.target.checked)}
          />
          {t('Remove the password')}
        </label>
      )}
      <MessageField
        value={message}
        placeholder={role === 'uploader' ? t('Say which files you need') : undefined}
        onChange={setMessage}
      />
      <ProblemLine error={error} />
      <div className="dialog-footer">
        <Button onClick={onCancel}>{t('Cancel')}</Button>
        <Button type="submit" variant="main" disabled={isBusy}>
          {submit}
        </Button>
      </div>
    </form>
  );
}

/** A link that exists stays what it is: whoever has sent files holds a file request's address. */
function rolesOf({ kind }: Partial<Link>, isFolder: boolean): Role[] {
  if (!isFolder) return ['viewer'];
  if (kind === undefined) return ['viewer', 'uploader', 'editor'];
  return kind === 'file_request' ? ['uploader'] : ['viewer', 'editor'];
}

/** Moves the focus into the form, and back when it closes. */
function useFocusWithin() {
  const form = useRef<HTMLFormElement>(null);
  const [before] = useState(document.activeElement);
  useEffect(() => {
    form.current?.querySelector('select')?.focus();
    return () => {
      if (before instanceof HTMLElement) before.focus();
    };
  }, [before]);
  return form;
}

function dateOf(time: number): string {
  return toField(time).slice(0, 10);
}

/** A chosen day ends in the local time zone. */
function endOf(expiry: string, date: string): number | null {
  if (expiry === '') return null;
  return expiry === 'date' ? new Date(`${date}T23:59:00`).getTime() : Date.now() + Number(expiry);
}
