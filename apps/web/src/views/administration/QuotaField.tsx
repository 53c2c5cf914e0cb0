import { Field } from '../../ui/Field';
import { t } from '../../words/words';

const GIGABYTE = 1e9;

/** Converts between bytes and the field's text. Empty means unlimited. */
export const gigabytesOf = (quota: number | null | undefined) =>
  typeof quota === 'number' ? String(quota / GIGABYTE) : '';
export const bytesOf = (gigabytes: string) =>
  gigabytes === '' ? null : Math.round(Number(gigabytes) * GIGABYTE);

interface Props {
  value: string;
  onChange: (value: string) => void;
  first?: 'all';
}

export function QuotaField({ value, onChange, ...props }: Props) {
  return (
    <Field
      label={t('Maximum storage in GB')}
      note={t('Leave blank for no limit.')}
      type="number"
      min={0}
      max={1_000_000_000}
      step="any"
      value={value}
      onChange={(event) => onChange(event.target.value)}
      {...props}
    />
  );
}
