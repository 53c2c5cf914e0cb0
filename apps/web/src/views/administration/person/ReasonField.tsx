import { Field } from '../../../ui/Field';
import { t } from '../../../words/words';

export function ReasonField({ value, onChange }: { value: string; onChange: (value: string) => void }) {
  return (
    <Field
      label={t('Reason')}
      note={t('It is recorded in the audit log.')}
      value={value}
      onChange={({ target }) => onChange(target.value)}
      first="all"
      pattern=".*\S.*"
      required
    />
  );
}
