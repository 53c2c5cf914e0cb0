import { Field } from '../../ui/Field';
import { t } from '../../words/words';

interface Props {
  label: string;
  value: string;
  onChange: (value: string) => void;
}

/** The input for a permanent account name. */
export function NameField({ label, value, onChange }: Props) {
  return (
    <Field
      label={label}
      note={t('Lowercase letters, digits and - _ . @ +.')}
      value={value}
      onChange={(event) => onChange(event.target.value)}
      first="all"
      maxLength={64}
      autoCapitalize="none"
      spellCheck={false}
      required
    />
  );
}
