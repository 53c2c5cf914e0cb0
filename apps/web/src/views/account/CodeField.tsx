import type { ReactNode } from 'react';
import { Field } from '../../ui/Field';
import { t } from '../../words/words';

interface Props {
  note?: ReactNode;
  value: string;
  onChange: (code: string) => void;
  first?: 'all';
  autoFocus?: boolean;
}

export function CodeField({ onChange, ...props }: Props) {
  return (
    <Field
      label={t('Code')}
      onChange={(event) => onChange(event.target.value)}
      autoCapitalize="none"
      autoComplete="one-time-code"
      spellCheck={false}
      required
      {...props}
    />
  );
}
