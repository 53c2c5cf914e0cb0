import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { fetchRules } from '../../../api/organisation';
import type { RuleSet } from '../../../api/schema';
import { keys } from '../../../state/keys';
import { Button } from '../../../ui/Button';
import { t } from '../../../words/words';
import { QueryResult } from '../QueryResult';
import { RuleFields } from './RuleFields';
import { SaveRules } from './SaveRules';
import '../../account/account.css';
import './rules.css';

/** What the organisation allows. */
export function RulesPage() {
  const rules = useQuery({ queryKey: keys.rules, queryFn: fetchRules, gcTime: 0 });
  return (
    <div className="administration-page account rules">
      <QueryResult query={rules}>{(saved) => <RulesForm saved={saved} />}</QueryResult>
    </div>
  );
}

function RulesForm({ saved }: { saved: RuleSet }) {
  const client = useQueryClient();
  // A draft keeps the version that it began with, so that it overwrites nobody's later change.
  const [draft, setDraft] = useState<RuleSet>();
  const [isReviewing, setReviewing] = useState(false);
  const [discardCount, setDiscardCount] = useState(0);
  const discard = async () => {
    await client.invalidateQueries({ queryKey: keys.rules });
    setDraft(undefined);
    setReviewing(false);
    setDiscardCount(discardCount + 1);
  };
  return (
    <>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          setReviewing(draft !== undefined);
        }}
      >
        <RuleFields
          key={`${(draft ?? saved).version} ${discardCount}`}
          rules={draft ?? saved}
          onChange={(change) => setDraft({ ...(draft ?? saved), ...change })}
        />
        {draft && (
          <div className="rules-foot">
            <p className="soft">{t('Not saved yet')}</p>
            <Button onClick={discard}>{t('Cancel')}</Button>
            <Button type="submit" variant="main">
              {t('Review and save')}
            </Button>
          </div>
        )}
      </form>
      {draft && isReviewing && (
        <SaveRules rules={draft} onBack={() => setReviewing(false)} onDone={discard} />
      )}
    </>
  );
}
