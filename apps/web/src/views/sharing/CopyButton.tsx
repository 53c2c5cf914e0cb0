import { Check, Copy, Link } from 'lucide-react';
import { useEffect, useState } from 'react';
import { addressOf } from '../../places/address';
import { act } from '../../state/act';
import { Button, IconButton } from '../../ui/Button';
import { Field } from '../../ui/Field';
import { t } from '../../words/words';
import { copyText } from './copy';

const CONFIRMATION_TIME = 4000;

interface Props {
  address: string;
  label: string;
  look: 'main' | 'link' | 'icon';
}

/** Copies an address, or shows it if the browser refuses. */
export function CopyButton({ address, label, look }: Props) {
  const [isCopied, setCopied] = useState<boolean>();
  useEffect(() => {
    if (!isCopied) return undefined;
    const timer = setTimeout(() => setCopied(undefined), CONFIRMATION_TIME);
    return () => clearTimeout(timer);
  }, [isCopied]);
  if (isCopied === false) {
    return (
      <Field
        label={t('Copy this address')}
        value={address}
        readOnly
        autoFocus
        onFocus={(event) => event.target.select()}
      />
    );
  }
  const copy = () => act(() => copyText(address).then(setCopied));
  const Icon = isCopied ? Check : look === 'link' ? Link : Copy;
  return look === 'icon' ? (
    <IconButton label={label} onClick={copy}>
      <Icon aria-hidden />
      <span className="unseen" aria-live="polite">
        {isCopied && t('Copied')}
      </span>
    </IconButton>
  ) : (
    <Button variant={look === 'main' ? 'main' : 'plain'} className="copy-button" onClick={copy}>
      <Icon aria-hidden />
      <span aria-live="polite">{isCopied ? t('Copied') : label}</span>
    </Button>
  );
}

/** Copies the address that works for everybody who has access, and gives access to no one. */
export function CopyItemAddress({ id }: { id: string }) {
  const address = location.origin + addressOf({ view: 'item', id });
  return <CopyButton address={address} label={t('Copy link for people with access')} look="link" />;
}
