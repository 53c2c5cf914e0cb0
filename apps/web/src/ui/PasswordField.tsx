import { t } from '../words/words';
import { Field } from './Field';

interface Props {
  label?: string;
  value: string;
  onChange: (value: string) => void;
  /** The autofill hint; `new-password` makes browsers suggest one. */
  autoComplete?: 'current-password' | 'new-password' | 'off';
  autoFocus?: boolean;
}

export function PasswordField({
  label = t('Password'),
  autoComplete = 'current-password',
  onChange,
  ...props
}: Props) {
  return (
    <Field
      {...props}
      label={label}
      type="password"
      autoComplete={autoComplete}
      onChange={(event) => onChange(event.target.value)}
      required
    />
  );
}
