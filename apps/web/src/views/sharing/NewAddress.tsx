import { Field } from '../../ui/Field';
import { t } from '../../words/words';
import { CopyButton } from './CopyButton';

/** A URL that was just made, ready to be copied. */
export function NewAddress({ label, address, note }: { label: string; address: string; note?: string }) {
  return (
    <div className="new-link">
      <Field label={label} value={address} readOnly onFocus={(event) => event.target.select()} note={note} />
      <CopyButton address={address} label={t('Copy')} look="main" />
    </div>
  );
}
