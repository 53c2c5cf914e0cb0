import { useMutation, useQuery } from '@tanstack/react-query';
import { use, useId, useRef, useState, type KeyboardEvent } from 'react';
import { findMentionable } from '../../api/comments';
import { keys } from '../../state/keys';
import { holders } from '../../state/leftovers';
import { SessionContext } from '../../state/session';
import { Button } from '../../ui/Button';
import { TextArea } from '../../ui/Input';
import { Name } from '../../ui/Name';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { typedMention } from './mentions';

const CHOICE_COUNT_MAX = 6;

/** What was typed and not sent, until the page is left. */
const drafts = new Map<string, string>();
holders.add({
  unposted: (login) =>
    [...drafts]
      .filter(([key, text]) => (JSON.parse(key) as unknown[])[0] === login && text.trim() !== '')
      .map(([key, text]) => ({ key, name: 'comment.txt', text, isComment: true })),
  forget: () => drafts.clear(),
});

interface Props {
  file: string;
  /** Tells the file's fields apart. */
  slot: string;
  label: string;
  initial?: string;
  takesFocus?: boolean;
  onSend: (text: string) => Promise<unknown>;
  onCancel?: (() => void) | undefined;
}

/** The field for a comment, which suggests people after an `@`. */
export function Composer(props: Props) {
  const { file, slot, label, initial = '', takesFocus = false, onSend, onCancel } = props;
  const draftKey = JSON.stringify([use(SessionContext)?.login, file, slot]);
  const id = useId();
  const field = useRef<HTMLTextAreaElement>(null);
  const [text, showText] = useState(drafts.get(draftKey) ?? initial);
  const setText = (changed: string) => {
    if (changed === '') drafts.delete(draftKey);
    else drafts.set(draftKey, changed);
    showText(changed);
  };
  const [typed, setTyped] = useState<string>();
  const [index, setIndex] = useState(0);
  // A second click can come before the button is drawn as disabled.
  const isSending = useRef(false);
  const send = useMutation({
    mutationFn: onSend,
    onSuccess: () => setText(''),
    onSettled: () => {
      isSending.current = false;
    },
  });
  const post = () => {
    if (isSending.current) return;
    isSending.current = true;
    setTyped(undefined);
    send.mutate(text.trim());
  };
  const found = useQuery({
    queryKey: keys.mentionable(file, typed),
    queryFn: () => findMentionable(file, typed ?? ''),
    enabled: typed !== undefined,
  });
  const people = found.data?.slice(0, CHOICE_COUNT_MAX) ?? [];
  const chosen = people[index];
  const canSend = text.trim() !== '' && !send.isPending;
  const choose = (login: string) => {
    const box = field.current;
    if (box === null || typed === undefined) return;
    box.setRangeText(`${login} `, box.selectionEnd - typed.length, box.selectionEnd, 'end');
    setText(box.value);
    setTyped(undefined);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const { key } = event;
    if (event.nativeEvent.isComposing) return;
    if (key === 'Enter' && (event.ctrlKey || event.metaKey) && canSend) post();
    else if (chosen && key === 'Enter') choose(chosen.login);
    else if (chosen && key === 'ArrowDown') setIndex((index + 1) % people.length);
    else if (chosen && key === 'ArrowUp') setIndex((index + people.length - 1) % people.length);
    // Escape would otherwise close the file, and lose the comment.
    else if (key === 'Escape' && text !== '') setTyped(undefined);
    else return;
    event.preventDefault();
  };
  return (
    <div className="composer">
      <TextArea
        ref={field}
        aria-label={label}
        placeholder={label}
        aria-autocomplete="list"
        aria-controls={chosen && id}
        aria-activedescendant={chosen && `${id}-${index}`}
        rows={2}
        dir="auto"
        value={text}
        readOnly={send.isPending}
        autoFocus={takesFocus}
        onKeyDown={onKeyDown}
        onBlur={() => setTyped(undefined)}
        onChange={({ target }) => {
          setText(target.value);
          setTyped(typedMention(target.value.slice(0, target.selectionEnd)));
          setIndex(0);
        }}
      />
      {chosen && (
        <ul id={id} role="listbox" aria-label={t('People')} onMouseDown={(event) => event.preventDefault()}>
          {people.map(({ login, name }, at) => (
            <li
              key={login}
              id={`${id}-${at}`}
              role="option"
              aria-selected={at === index}
              onClick={() => choose(login)}
            >
              <Name>{name}</Name> <span className="soft">{login}</span>
            </li>
          ))}
        </ul>
      )}
      <ProblemLine error={send.error} />
      {/* The field keeps the focus: without it the suggestions would close, and move the button from under the pointer. */}
      <div className="dialog-footer" onMouseDown={(event) => event.preventDefault()}>
        {onCancel && (
          <Button
            variant="quiet"
            onClick={() => {
              setText('');
              onCancel();
            }}
          >
            {t('Cancel')}
          </Button>
        )}
        <Button variant="main" disabled={!canSend} onClick={post}>
          {t('Post')}
        </Button>
      </div>
    </div>
  );
}
