import type { RuleSet } from '../../../api/schema';
import { Field } from '../../../ui/Field';
import { Tick } from '../../../ui/Tick';
import { t } from '../../../words/words';
import { Section } from '../../account/Section';
import { bytesOf, gigabytesOf } from '../QuotaField';
import { Allowed, GroupsField } from './GroupsField';

interface Props {
  rules: RuleSet;
  onChange: (change: Partial<RuleSet>) => void;
}

type Switch =
  'needs_link_password' | 'forbids_public_buckets' | 'needs_second_factor' | 'is_single_sign_on_only';

const COUNT_MAX = 1_000_000;
const countOf = (text: string) => (text === '' ? null : Number(text));

/** One field for each rule. The numbers keep their own text, since a half-typed one has no value. */
export function RuleFields({ rules, onChange }: Props) {
  const tick = (rule: Switch, label: string, note?: string) => (
    <Tick
      label={label}
      note={note}
      isTicked={rules[rule]}
      onChange={(isTicked) => onChange({ [rule]: isTicked })}
    />
  );
  return (
    <>
      <Section title={t('Public links')} note={t('These rules also hold for the links that exist already.')}>
        <Allowed
          label={t('Who may make public links')}
          groups={rules.link_makers}
          onChange={(link_makers) => onChange({ link_makers })}
        />
        {tick('needs_link_password', t('Require a password for links'))}
        <Field
          label={t('Days that a link lasts at most')}
          note={t('Leave blank for no limit.')}
          type="number"
          min={1}
          max={COUNT_MAX}
          defaultValue={rules.link_days_max ?? ''}
          onChange={({ target }) => onChange({ link_days_max: countOf(target.value) })}
        />
        {tick('forbids_public_buckets', t('Forbid public S3 buckets and objects'))}
      </Section>
      <Section title={t('Guests')} note={t('Those who were invited already keep their accounts.')}>
        <Allowed
          label={t('Who may invite guests')}
          groups={rules.inviters}
          onChange={(inviters) => onChange({ inviters })}
        />
      </Section>
      <Section title={t('Signing in')}>
        {tick(
          'needs_second_factor',
          t('Require two-factor authentication'),
          t('Whoever lacks it must set up an authenticator before anything else works.'),
        )}
        {tick(
          'is_single_sign_on_only',
          t('Allow only single sign-on'),
          t('Members sign in through your identity provider.'),
        )}
      </Section>
      <Section title={t('Accounts')}>
        <Field
          label={t('Default storage limit in GB')}
          note={t('For members without a limit of their own. Leave blank for none.')}
          type="number"
          min={0}
          max={COUNT_MAX}
          step="any"
          defaultValue={gigabytesOf(rules.default_quota)}
          onChange={({ target }) => onChange({ default_quota: bytesOf(target.value) })}
        />
        <Field
          label={t('People that a directory or list may disable in an hour')}
          note={t('Beyond this, it pauses until you allow more. Leave blank for 20.')}
          type="number"
          min={0}
          max={COUNT_MAX}
          defaultValue={rules.removal_count_max ?? ''}
          onChange={({ target }) => onChange({ removal_count_max: countOf(target.value) })}
        />
      </Section>
      <Section title={t('Exceptions')} note={t('No rule applies to the members of these groups.')}>
        <GroupsField
          label={t('Exempt groups')}
          groups={rules.exempt}
          onChange={(exempt) => onChange({ exempt })}
        />
      </Section>
    </>
  );
}
