import { useId } from 'react';
import './field.css';

interface Props {
  label: string;
  /** What ticking it does. */
  note?: string | undefined;
  isTicked: boolean;
  onChange: (isTicked: boolean) => void;
  disabled?: boolean;
}

/** A checkbox with its label. */
export function Tick({ label, note, isTicked, onChange, disabled }: Props) {
  const id = useId();
  return (
    <div className="tick">
      <input
        id={id}
        type="checkbox"
        checked={isTicked}
        disabled={disabled}
        aria-describedby={note && `${id}-note`}
        onChange={({ target }) => onChange(target.checked)}
      />
      <label htmlFor={id}>{label}</label>
      {note && (
        <p id={`${id}-note`} className="field-note">
          {note}
        </p>
      )}
    </div>
  );
}
