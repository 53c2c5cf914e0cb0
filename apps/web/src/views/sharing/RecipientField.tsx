import { X } from 'lucide-react';
import { useId, useRef, useState, type ClipboardEvent, type KeyboardEvent } from 'react';
import { quoted } from '../../text/text';
import { Input } from '../../ui/Input';
import { Name } from '../../ui/Name';
import { ProblemLine } from '../../ui/States';
import { counted, t } from '../../words/words';
import { Avatar, GROUP } from './Avatar';
import { takeList, withRecipients, type Picking, type Recipient } from './recipients';
import { notesOn, useAccountsOf } from './useNames';
import { useSuggestions } from './useSuggestions';
import './recipients.css';

interface Props {
  label: string;
  value: Picking;
  onChange: (value: Picking) => void;
  hasGroups?: boolean;
}

/** Picks people and groups. A typed name becomes a recipient only if it is exact or chosen from the list. */
export function RecipientField({ label, value, onChange, hasGroups = true }: Props) {
  const { chosen, text } = value;
  const id = useId();
  const input = useRef<HTMLInputElement>(null);
  const [isOpen, setOpen] = useState(false);
  const [moved, setActive] = useState<number>();
  const { found, isOutdated, isUnknown, error } = useSuggestions(value, hasGroups);
  const suggestions = isOpen ? found : [];
  // Enter must not take a suggestion for an earlier text, or one whose address merely starts like the typed one.
  const isLonger = text.includes('@') && found[0]?.who.slice(0, -1).startsWith(text.trim().toLowerCase());
  const active = isOutdated ? -1 : (moved ?? (isLonger ? -1 : 0));
  const choose = (recipient: Recipient) =>
    onChange({ chosen: withRecipients(chosen, [recipient]), text: '' });
  const remove = (recipient: Recipient | undefined) => {
    onChange({ chosen: chosen.filter((each) => each !== recipient), text });
    input.current?.focus();
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const suggestion = suggestions[active];
    if (event.key === 'Backspace' && text === '' && !event.repeat) remove(chosen.at(-1));
    else if (suggestions.length === 0 || event.nativeEvent.isComposing) return;
    else if (event.key === 'ArrowDown') setActive((active + 1) % suggestions.length);
    else if (event.key === 'ArrowUp') setActive((active < 1 ? suggestions.length : active) - 1);
    else if (event.key === 'Escape') setOpen(false);
    else if (event.key === 'Enter' && suggestion !== undefined) choose(suggestion);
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
    onChange(takeList({ chosen, text: text.slice(0, start) + pasted + text.slice(end) }));
  };
  return (
    <div className="field whom">
      <label htmlFor={id}>{label}</label>
      {chosen.length > 0 && <Chips chosen={chosen} onRemove={remove} />}
      <div className="whom-input">
        <Input
          ref={input}
          id={id}
          role="combobox"
          aria-expanded={suggestions.length > 0}
          aria-controls={`${id}-offers`}
          aria-autocomplete="list"
          aria-activedescendant={suggestions[active] ? `${id}-${active}` : undefined}
          aria-describedby={`${id}-note`}
          placeholder={hasGroups ? t('Name, group or email') : t('Name or email')}
          value={text}
          onChange={(event) => {
            onChange({ chosen, text: event.target.value });
            setOpen(true);
            setActive(undefined);
          }}
          onKeyDown={onKeyDown}
          onPaste={onPaste}
          onBlur={() => setOpen(false)}
          autoCapitalize="none"
          spellCheck={false}
          data-first
        />
        <Suggestions id={id} suggestions={suggestions} active={active} onChoose={choose} />
      </div>
      <p id={`${id}-note`} className="field-note" role="status">
        {isUnknown && !error
          ? t('No match for {name}. Enter their exact username or email address.', {
              name: quoted(text.trim()),
            })
          : chosen.length > 0 && t('{names} chosen', { names: counted(chosen.length, 'name') })}
      </p>
      <ProblemLine error={error} />
    </div>
  );
}

function Chips({ chosen, onRemove }: { chosen: readonly Recipient[]; onRemove: (who: Recipient) => void }) {
  // A typed login shows whose it is before they get access.
  const people = useAccountsOf(chosen.filter(({ name }) => name === undefined).map(({ who }) => who));
  return (
    <ul className="chips" aria-label={t('Recipients')}>
      {chosen.map((recipient) => (
        <li key={recipient.who}>
          <RecipientText {...people.find(({ login }) => login === recipient.who)} {...recipient} />
          <button
            type="button"
            aria-label={t('Leave out {who}', { who: recipient.name || recipient.who })}
            onClick={() => onRemove(recipient)}
          >
            <X aria-hidden />
          </button>
        </li>
      ))}
    </ul>
  );
}

interface SuggestionsProps {
  id: string;
  suggestions: readonly Recipient[];
  active: number;
  onChoose: (recipient: Recipient) => void;
}

function Suggestions({ id, suggestions, active, onChoose }: SuggestionsProps) {
  return (
    <ul id={`${id}-offers`} role="listbox" aria-label={t('Suggestions')} hidden={suggestions.length === 0}>
      {suggestions.map((recipient, index) => (
        <li
          key={recipient.who}
          id={`${id}-${index}`}
          role="option"
          aria-selected={index === active}
          // The field keeps the focus.
          onMouseDown={(event) => event.preventDefault()}
          onClick={() => onChoose(recipient)}
        >
          <Avatar who={recipient.name || recipient.who} />
          <span className="rows-text">
            <RecipientText {...recipient} />
          </span>
        </li>
      ))}
    </ul>
  );
}

function RecipientText({ who, name, invited_by }: Recipient) {
  const more = GROUP.test(who) ? t('Group') : notesOn(who, name, invited_by).join(' · ');
  return (
    <>
      <Name>{name || who.replace(GROUP, '')}</Name> {more && <span className="soft">{more}</span>}
    </>
  );
}
