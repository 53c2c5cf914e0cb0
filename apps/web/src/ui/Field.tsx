import { useId, type ComponentProps, type ReactNode } from 'react';
import { Input } from './Input';
import './field.css';

interface Props {
  label: string;
  /** An error or hint. */
  note?: ReactNode;
  first?: 'all' | 'stem';
}

export function Field({ label, note, first, ...props }: Props & ComponentProps<'input'>) {
  const id = useId();
  return (
    <div className="field">
      <label htmlFor={id}>{label}</label>
      <Input id={id} data-first={first} aria-describedby={note ? `${id}-note` : undefined} {...props} />
      {note && (
        <p id={`${id}-note`} className="field-note">
          {note}
        </p>
      )}
    </div>
  );
}

interface ChoiceProps<T extends string> {
  label: string;
  isLabelVisible?: boolean;
  value: T;
  choices: readonly (readonly [T, string])[];
  onChoose: (value: T) => void;
  disabled?: boolean;
}

/** A native select, which works on every phone. */
export function Choice<T extends string>({
  label,
  isLabelVisible = true,
  value,
  choices,
  onChoose,
  disabled,
}: ChoiceProps<T>) {
  const id = useId();
  return (
    <div className="field">
      <label htmlFor={id} className={isLabelVisible ? undefined : 'unseen'}>
        {label}
      </label>
      <select
        id={id}
        value={value}
        disabled={disabled}
        onChange={(event) => onChoose(event.target.value as T)}
      >
        {choices.map(([choice, text]) => (
          <option key={choice} value={choice}>
            {text}
          </option>
        ))}
      </select>
    </div>
  );
}
