import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { previewRules, saveRules } from '../../../api/organisation';
import { Problem } from '../../../api/problem';
import type { LinkLine, RuleEffects, RuleSet } from '../../../api/schema';
import { keys } from '../../../state/keys';
import { notify } from '../../../state/notices';
import { useSession } from '../../../state/session';
import { Loading } from '../../../ui/States';
import { t, type Words } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import { nameOfPerson } from '../../sharing/useNames';
import { NameList } from '../NameList';

interface Props {
  rules: RuleSet;
  onBack: () => void;
  /** The draft is saved, or can no longer be. */
  onDone: () => Promise<void>;
}

/** Shows what new rules would stop or reopen, and then saves them. */
export function SaveRules({ rules, onBack, onDone }: Props) {
  const client = useQueryClient();
  const preview = useQuery({
    queryKey: keys.ruleEffects(rules),
    queryFn: () => previewRules(rules),
    gcTime: 0,
  });
  const save = useMutation({
    mutationFn: () => saveRules(rules),
    onSuccess: () => {
      notify(t('The rules are saved, and hold from now on.'));
      // They hold for this session too.
      void client.invalidateQueries({ queryKey: keys.session });
      return onDone();
    },
  });
  const error = save.error ?? preview.error;
  const isOutdated = error instanceof Problem && error.reason === 'rules_changed';
  return (
    <ConfirmDialog
      title={t('Save these rules?')}
      submit={t('Save rules')}
      isBusy={!preview.isSuccess || save.isPending || isOutdated}
      error={error}
      onSubmit={() => save.mutate()}
      onClose={isOutdated ? onDone : onBack}
    >
      {preview.isPending && <Loading />}
      {preview.data && <Effects {...preview.data} />}
    </ConfirmDialog>
  );
}

function Effects(effects: RuleEffects) {
  const { login } = useSession();
  const named = (links: LinkLine[]) => links.map(({ name, by }) => `${name} (${nameOfPerson(by)})`);
  const lists: [Words, string[]][] = [
    ['Links that stop working at once: {count}', named(effects.stopped_links)],
    ['Links that end sooner: {count}', named(effects.shortened_links)],
    ['Links that work again: {count}', named(effects.reopened_links)],
    ['Links that end later: {count}', named(effects.lengthened_links)],
    ['Buckets that are public again: {count}', effects.reopened_buckets],
    ['People whose devices stop until they set up an authenticator: {count}', effects.without_codes],
    ['People whose devices stop until they use single sign-on: {count}', effects.without_provider],
    ['People who can no longer invite guests: {count}', effects.former_inviters],
    ['Buckets that stop being public: {count}', effects.closed_buckets],
    ['People whose storage limit changes: {count}', effects.with_other_quota],
  ];
  if (lists.every(([, names]) => names.length === 0))
    return <p>{t('No link, bucket or person is affected right now.')}</p>;
  return (
    <>
      {lists.map(([title, names]) => (
        <NameList key={title} title={t(title, { count: names.length })} names={names} />
      ))}
      {[...effects.without_codes, ...effects.without_provider].includes(login) && (
        <p className="alike">
          {t('You are one of them, so this page stops working until you have done so.')}
        </p>
      )}
    </>
  );
}
