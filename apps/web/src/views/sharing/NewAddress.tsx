import { Copy } from 'lucide-react';
import { useState } from 'react';
import { Button } from '../../ui/Button';
import { Field } from '../../ui/Field';
import { t } from '../../words/words';
import { copyText } from './copy';

/** A secret URL that grants access. It is shown once and cannot be retrieved later. */
export function NewAddress({ label, address }: { label: string; address: string }) {
  const [isCopied, setCopied] = useState(false);
  return (
    <div className="new-link">
      <Field
        label={label}
        value={address}
        readOnly
        onFocus={(event) => event.target.select()}
        note={t('Copy it now. It will not be shown again.')}
      />
      <Button variant="main" onClick={() => void copyText(address).then(setCopied)}>
        <Copy aria-hidden />
        <span aria-live="polite">{isCopied ? t('Copied') : t('Copy')}</span>
      </Button>
    </div>
  );
}
