import type { ComponentProps } from 'react';
import './button.css';

interface VariantProps {
  /** `main` for the primary action, `quiet` for buttons in a row. */
  variant?: 'main' | 'plain' | 'quiet' | 'danger';
}

export function Button({
  variant = 'plain',
  className = '',
  ...props
}: VariantProps & ComponentProps<'button'>) {
  return <button type="button" {...props} className={`button button-${variant} ${className}`} />;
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
