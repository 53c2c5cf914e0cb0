/** Chromium saves what a field holds in its profile, where it outlasts signing out, unless `autocomplete` is off. */
import type { ComponentProps } from 'react';

export function Input({ autoComplete = 'off', ...props }: ComponentProps<'input'>) {
  return <input autoComplete={autoComplete} {...props} />;
}

export function TextArea({ autoComplete = 'off', ...props }: ComponentProps<'textarea'>) {
  return <textarea autoComplete={autoComplete} {...props} />;
}

/** Does the same for the fields that libraries make, such as the editor's search. */
export function guardForeignFields() {
  addEventListener('input', (event) => {
    // The editors are in shadow trees.
    const [target] = event.composedPath();
    if (target instanceof Element && target.matches(':is(input, textarea):not([autocomplete])')) {
      target.setAttribute('autocomplete', 'off');
    }
  });
}
