import { Check, Copy } from 'lucide-react';
import { useId, useRef, useState } from 'react';
import { Button } from '../../ui/Button';
import { t } from '../../words/words';
import './copyable.css';

/** Text with a copy button: a URL, a secret or shell commands. */
export function Copyable({ label, text }: { label: string; text: string }) {
  const id = useId();
  const shown = useRef<HTMLPreElement>(null);
  const [isCopied, setCopied] = useState(false);
  const copy = async () => {
    if (shown.current !== null) setCopied(await copyFrom(shown.current));
  };
  return (
    <div className="copyable">
      <div className="copyable-head">
        <span id={id}>{label}</span>
        <Button variant="quiet" onClick={copy} aria-describedby={id}>
          {isCopied ? <Check aria-hidden /> : <Copy aria-hidden />}
          <span aria-live="polite">{isCopied ? t('Copied') : t('Copy')}</span>
        </Button>
      </div>
      <pre ref={shown} tabIndex={0} role="textbox" aria-readonly aria-labelledby={id}>
        {text}
      </pre>
    </div>
  );
}

/** Copies and selects an element's text. Insecure contexts can only select it. */
async function copyFrom(element: HTMLElement): Promise<boolean> {
  getSelection()?.selectAllChildren(element);
  try {
    await navigator.clipboard.writeText(element.textContent);
    return true;
  } catch {
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- plain HTTP has no other clipboard API
    return document.execCommand('copy');
  }
}
