import { useQuery } from '@tanstack/react-query';
import { useState, type SubmitEvent } from 'react';
import { findPeople } from '../../api/people';
import { fetchReasons } from '../../api/sharing';
import type { AccessReason } from '../../api/schema';
import { keys } from '../../state/keys';
import { formatTime } from '../../text/text';
import { Button } from '../../ui/Button';
import { Field } from '../../ui/Field';
import { Loading, ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { GROUP } from './Avatar';
import { roleInSentence } from './roles';
import { useGroupLabels } from './useGroups';
import { nameOfPerson, useNames } from './useNames';

const MATCH_COUNT_MAX = 3;

/** Explains a user's access: who granted it, or through which groups. */
export function Reasons({ ns, who }: { ns: string; who: string }) {
  const reasons = useQuery({ queryKey: keys.reasons(ns, who), queryFn: () => fetchReasons(ns, who) });
  const nameOf = useNames([who, ...(reasons.data ?? []).map(({ by }) => by)]);
  const labelOf = useGroupLabels();
  if (reasons.isPending) return <Loading />;
  return (
    <div className="reasons">
      <ProblemLine error={reasons.error} />
      {reasons.data?.length === 0 && <p>{t('{who} has no access.', { who: nameOf(who) })}</p>}
      <ul>
        {reasons.data?.map((reason) => (
          <li key={`${reason.who} ${reason.role}`}>
            {describeReason({ ...reason, by: nameOf(reason.by) }, who, labelOf)}
          </li>
        ))}
      </ul>
    </div>
  );
}

function describeReason(
  { who, role, through, by, until }: AccessReason,
  subject: string,
  labelOf: (group: string) => string,
): string {
  const may = roleInSentence(role);
  const groups = [...through, ...(GROUP.test(who) && who !== subject ? [who] : [])].map(labelOf);
  const reason =
    groups.length === 0
      ? t('Added by {by}: {may}', { by, may })
      : t('Through the group {groups}, added by {by}: {may}', {
          groups: [...new Set(groups)].join(' → '),
          by,
          may,
        });
  return until === null ? reason : `${reason} · ${t('Until {time}', { time: formatTime(until) })}`;
}

/** Looks up an unlisted user, who may have access through a group. */
export function ReasonsForm({ ns }: { ns: string }) {
  const [typed, setTyped] = useState('');
  const [who, setWho] = useState('');
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    setWho(typed.trim());
  };
  return (
    <details className="ask-why">
      <summary>{t('Does someone else have access?')}</summary>
      <form onSubmit={send}>
        <Field
          label={t('Who')}
          value={typed}
          onChange={(event) => setTyped(event.target.value)}
          autoCapitalize="none"
          spellCheck={false}
          required
        />
        <Button type="submit">{t('Check')}</Button>
      </form>
      {who !== '' && <Matches ns={ns} text={who} />}
    </details>
  );
}

function Matches({ ns, text }: { ns: string; text: string }) {
  const { data, isPending } = useQuery({
    queryKey: keys.foundPeople(text),
    queryFn: ({ signal }) => findPeople(text, signal),
  });
  if (isPending) return <Loading />;
  if (!data?.length) return <Reasons ns={ns} who={text} />;
  const exact = data.filter(({ login }) => login === text);
  return (exact.length > 0 ? exact : data.slice(0, MATCH_COUNT_MAX)).map((person) => (
    <div key={person.login}>
      <b>{nameOfPerson(person)}</b>
      <Reasons ns={ns} who={person.login} />
    </div>
  ));
}
