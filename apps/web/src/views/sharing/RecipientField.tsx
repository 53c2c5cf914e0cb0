import { useQuery, useQueryClient } from '@tanstack/react-query';
import { X } from 'lucide-react';
import { useId, useRef, useState, type ClipboardEvent, type KeyboardEvent } from 'react';
import { keys } from '../../state/keys';
import { useSession } from '../../state/session';
import { quoted } from '../../text/text';
import { Name } from '../../ui/Name';
import { counted, t } from '../../words/words';
import { Avatar, GROUP } from './Avatar';
import { findRecipients } from './directory';
import { exactRecipient, takeList, withRecipients, type Picking, type Recipient } from './recipients';
import './recipients.css';

const SUGGESTION_COUNT_MAX = 6;

interface Props {
  label: string;
  value: Picking;
  onChange: (value: Picking) => void;
}

/** Picks people and groups. A typed name becomes a recipient only if it is exact or chosen from the list. */
export function RecipientField({ label, value, onChange }: Props) {
  const { chosen, text } = value;
  const id = useId();
  const input = useRef<HTMLInputElement>(null);
  const [isOpen, setOpen] = useState(false);
  const [active, setActive] = useState(0);
  const { found, isUnknown } = useSuggestions(value);
  const suggestions = isOpen ? found : [];
  const choose = (recipient: Recipient) =>
    onChange({ chosen: withRecipients(chosen, [recipient]), text: '' });
  const remove = (recipient: Recipient | undefined) => {
    onChange({ chosen: chosen.filter((each) => each !== recipient), text });
    input.current?.focus();
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const suggestion = suggestions[active];
    if (event.key === 'Backspace' && text === '' && !event.repeat) remove(chosen.at(-1));
    else if (suggestion === undefined || event.nativeEvent.isComposing) return;
    else if (event.key === 'ArrowDown') setActive((active + 1) % suggestions.length);
    else if (event.key === 'ArrowUp') setActive((active + suggestions.length - 1) % suggestions.length);
    else if (event.key === 'Escape') setOpen(false);
    else if (event.key === 'Enter') choose(suggestion);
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
        <input
          ref={input}
          id={id}
          role="combobox"
          aria-expanded={suggestions.length > 0}
          aria-controls={`${id}-offers`}
          aria-autocomplete="list"
          aria-activedescendant={suggestions.length > 0 ? `${id}-${active}` : undefined}
          aria-describedby={`${id}-note`}
          placeholder={t('Name, group or email')}
          value={text}
          onChange={(event) => {
            onChange({ chosen, text: event.target.value });
            setOpen(true);
            setActive(0);
          }}
          onKeyDown={onKeyDown}
          onPaste={onPaste}
          onBlur={() => setOpen(false)}
          autoCapitalize="none"
          autoComplete="off"
          spellCheck={false}
          data-first
        />
        <Suggestions id={id} suggestions={suggestions} active={active} onChoose={choose} />
      </div>
      <p id={`${id}-note`} className="field-note" role="status">
        {isUnknown
          ? t('No match for {name}. Enter their exact username or email address.', {
              name: quoted(text.trim()),
            })
          : chosen.length > 0 && t('{names} chosen', { names: counted(chosen.length, 'name') })}
      </p>
    </div>
  );
}

/** `isUnknown` if the text neither matches anyone nor spells out a recipient. */
function useSuggestions({ chosen, text }: Picking): { found: Recipient[]; isUnknown: boolean } {
  const client = useQueryClient();
  const session = useSession();
  const isTyped = text.trim() !== '';
  const { data = [], isPending } = useQuery({
    queryKey: keys.recipients(text),
    queryFn: () => findRecipients(client, session, text),
    enabled: isTyped,
    gcTime: 0,
  });
  const taken = new Set(chosen.map(({ who }) => who));
  const found = data.filter(({ who }) => !taken.has(who)).slice(0, SUGGESTION_COUNT_MAX);
  const who = exactRecipient(text);
  // `bob` must stay within reach when only `bobby` is known.
  const typed = found.length > 0 && who !== undefined ? [{ who, isTyped: true }] : [];
  const isExact = takeList({ chosen: [], text }).chosen.length > 0;
  return {
    found: withRecipients(found, typed),
    isUnknown: isTyped && !isPending && data.length === 0 && !isExact,
  };
}

function Chips({ chosen, onRemove }: { chosen: readonly Recipient[]; onRemove: (who: Recipient) => void }) {
  return (
    <ul className="chips" aria-label={t('Recipients')}>
      {chosen.map((recipient) => (
        <li key={recipient.who}>
          <RecipientText {...recipient} />
          <button
            type="button"
            aria-label={t('Leave out {who}', { who: recipient.who })}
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
          <RecipientText {...recipient} />
          {recipient.isTyped && <span className="soft">{t('As typed')}</span>}
        </li>
      ))}
    </ul>
  );
}

function RecipientText({ who, name }: Recipient) {
  const more = GROUP.test(who) ? t('Group') : name && who;
  return (
    <>
      <Name>{name || who.replace(GROUP, '')}</Name> {more && <span className="soft">{more}</span>}
    </>
  );
}
