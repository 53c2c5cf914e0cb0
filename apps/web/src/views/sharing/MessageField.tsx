import { useId } from 'react';
import { TextArea } from '../../ui/Input';
import { t } from '../../words/words';

const MESSAGE_SIZE_MAX = 1000;

interface Props {
  value: string;
  placeholder?: string | undefined;
  /** Says where the message appears. */
  note?: string;
  onChange: (value: string) => void;
}

/** The message that goes with a share or a link. If it is too long, its form cannot be sent. */
export function MessageField({ value, placeholder, note, onChange }: Props) {
  const id = useId();
  const isLong = new Blob([value.trim()]).size > MESSAGE_SIZE_MAX;
  return (
    <div className="field share-message">
      <label htmlFor={id}>{t('Message (optional)')}</label>
      <TextArea
        ref={(field) => field?.setCustomValidity(isLong ? t('This message is too long. Shorten it.') : '')}
        id={id}
        rows={2}
        dir="auto"
        value={value}
        placeholder={placeholder}
        aria-describedby={note && `${id}-note`}
        onChange={({ target }) => onChange(target.value)}
      />
      {note && (
        <p id={`${id}-note`} className="field-note">
          {note}
        </p>
      )}
    </div>
  );
}
