import { useId, useState, type ClipboardEvent, type KeyboardEvent } from 'react';
import { counted, t } from '../../words/words';
import { Avatar, GROUP } from './Avatar';
import { complete, suggestionsFor, parseRecipients } from './recipients';
import './recipients.css';

interface Props {
  text: string;
  known: readonly string[];
  onType: (text: string) => void;
}

/** Accepts any number of names and suggests known ones. */
export function RecipientField({ text, known, onType }: Props) {
  const id = useId();
  const [isOpen, setOpen] = useState(false);
  const [active, setActive] = useState(0);
  const suggestions = isOpen ? suggestionsFor(text, known) : [];
  const count = parseRecipients(text).length;
  const type = (typed: string) => {
    onType(typed);
    setOpen(true);
    setActive(0);
  };
  const choose = (who: string) => {
    onType(complete(text, who));
    setOpen(false);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const chosen = suggestions[active];
    if (chosen === undefined) return;
    if (event.key === 'ArrowDown') setActive((active + 1) % suggestions.length);
    else if (event.key === 'ArrowUp') setActive((active + suggestions.length - 1) % suggestions.length);
    else if (event.key === 'Escape') setOpen(false);
    // Do not autocomplete a name that is already complete.
    else if (event.key === 'Enter' && !known.some((who) => text.endsWith(who))) choose(chosen);
    else return;
    event.preventDefault();
  };
  // Pasted lists span several lines, but this is a single-line field.
  const onPaste = (event: ClipboardEvent<HTMLInputElement>) => {
    const pasted = event.clipboardData.getData('text');
    if (!/[\r\n]/.test(pasted)) return;
    event.preventDefault();
    const { selectionStart, selectionEnd } = event.currentTarget;
    const [start, end] = [selectionStart ?? text.length, selectionEnd ?? text.length];
    onType(text.slice(0, start) + pasted.trim().replace(/\s*[\r\n]+\s*/g, ', ') + text.slice(end));
  };
  return (
    <div className="field whom">
      <label htmlFor={id}>{t('Names')}</label>
      <input
        id={id}
        role="combobox"
        aria-expanded={suggestions.length > 0}
        aria-controls={`${id}-offers`}
        aria-autocomplete="list"
        aria-activedescendant={suggestions.length > 0 ? `${id}-${active}` : undefined}
        placeholder={t('Name, group or email')}
        value={text}
        onChange={(event) => type(event.target.value)}
        onKeyDown={onKeyDown}
        onPaste={onPaste}
        onBlur={() => setOpen(false)}
        autoCapitalize="none"
        autoComplete="off"
        spellCheck={false}
        data-first
        required
      />
      <ul id={`${id}-offers`} role="listbox" aria-label={t('Suggestions')} hidden={suggestions.length === 0}>
        {suggestions.map((who, index) => (
          <li
            key={who}
            id={`${id}-${index}`}
            role="option"
            aria-selected={index === active}
            // The field keeps the focus.
            onMouseDown={(event) => event.preventDefault()}
            onClick={() => choose(who)}
          >
            <Avatar who={who} />
            <span>{who.replace(GROUP, '')}</span>
            {GROUP.test(who) && <span className="soft">{t('Group')}</span>}
          </li>
        ))}
      </ul>
      {count > 1 && <p className="field-note">{counted(count, 'name')}</p>}
    </div>
  );
}
