import type { ComponentProps } from 'react';
import './button.css';

interface Look {
  /** `main` for the primary action, `quiet` for buttons in a row. */
  look?: 'main' | 'plain' | 'quiet' | 'danger';
}

export function Button({ look = 'plain', className = '', ...props }: Look & ComponentProps<'button'>) {
  return <button type="button" {...props} className={`button button-${look} ${className}`} />;
}

/** An icon-only button. `label` is its accessible name. */
export function IconButton({
  label,
  className = '',
  ...props
}: { label: string } & ComponentProps<'button'>) {
  return (
    <button
      type="button"
      title={label}
      aria-label={label}
      {...props}
      className={`icon-button ${className}`}
    />
  );
}
