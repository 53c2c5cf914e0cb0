import { useId } from 'react';
import './switch.css';

interface Props<T extends string> {
  label: string;
  value: T;
  choices: readonly (readonly [T, string])[];
  onChoose: (value: T) => void;
}

/** A segmented control with two or three choices. */
export function Switch<T extends string>({ label, value, choices, onChoose }: Props<T>) {
  const name = useId();
  return (
    <div className="switch" role="radiogroup" aria-label={label}>
      {choices.map(([choice, text]) => (
        <label key={choice}>
          <input
            type="radio"
            name={name}
            checked={choice === value}
            onChange={() => onChoose(choice)}
            className="unseen"
          />
          {text}
        </label>
      ))}
    </div>
  );
}
