import type { ComponentProps, MouseEvent } from 'react';
import { act } from '../state/act';
import './button.css';

interface Props extends Omit<ComponentProps<'button'>, 'onClick'> {
  /** If it throws or rejects, the user is told why. */
  onClick?: ((event: MouseEvent<HTMLButtonElement>) => unknown) | undefined;
}

interface VariantProps {
  /** `main` for the primary action, `quiet` for buttons in a row. */
  variant?: 'main' | 'plain' | 'quiet' | 'danger';
}

export function Button({ variant = 'plain', className = '', onClick, ...props }: VariantProps & Props) {
  const press = (event: MouseEvent<HTMLButtonElement>) => {
    // A double click is one press. Its second half would repeat the action, or hit what has taken the button's place.
    if (event.detail === 2) event.preventDefault();
    else act(() => onClick?.(event));
  };
  return (
    <button type="button" {...props} onClick={press} className={`button button-${variant} ${className}`} />
  );
}

/** An icon-only button. `label` is its accessible name. */
export function IconButton({ label, className = '', onClick, ...props }: { label: string } & Props) {
  return (
    <button
      type="button"
      title={label}
      aria-label={label}
      {...props}
      onClick={(event) => act(() => onClick?.(event))}
      className={`icon-button ${className}`}
    />
  );
}
