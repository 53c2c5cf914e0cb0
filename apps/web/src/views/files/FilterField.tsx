import { Search, X } from 'lucide-react';
import { useEffect, useRef } from 'react';
import { Input } from '../../ui/Input';
import { t } from '../../words/words';

interface Props {
  label?: string;
  text: string;
  onText: (text: string) => void;
}

/**
 * Filters a list by name. Takes over the browser's find shortcut, which would search only rendered rows.
 */
export function FilterField({ label = t('Find in this folder'), text, onText }: Props) {
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const find = (event: KeyboardEvent) => {
      const isFind = (event.ctrlKey || event.metaKey) && event.key === 'f';
      if (!isFind || document.querySelector('dialog:modal') !== null) return;
      event.preventDefault();
      field.current?.focus();
      field.current?.select();
    };
    window.addEventListener('keydown', find);
    return () => window.removeEventListener('keydown', find);
  }, []);
  return (
    <div className="filter" role="search">
      <Search aria-hidden />
      <Input
        ref={field}
        type="text"
        value={text}
        placeholder={label}
        aria-label={label}
        spellCheck={false}
        onChange={(event) => onText(event.target.value)}
        onKeyDown={(event) => {
          if (event.key !== 'Escape' && event.key !== 'ArrowDown') return;
          event.preventDefault();
          if (event.key === 'Escape') onText('');
          document.querySelector<HTMLElement>('.pane [role=grid], .pane [role=listbox]')?.focus();
        }}
      />
      {text !== '' && (
        <button type="button" aria-label={t('Clear search')} onClick={() => onText('')}>
          <X aria-hidden />
        </button>
      )}
    </div>
  );
}
