import { FileSpreadsheet, X } from 'lucide-react';
import { useId, useRef } from 'react';
import { Button, IconButton } from '../../../ui/Button';
import { Input, TextArea } from '../../../ui/Input';
import { Name } from '../../../ui/Name';
import { t } from '../../../words/words';
import './import.css';

/** A chosen file, or pasted text. */
export type List = File | string;

const EXAMPLE = 'login,name,email,quota\nann,Ann Lee,ann@example.org,50GB';

export function ListField({ list, onChange }: { list: List; onChange: (list: List) => void }) {
  const id = useId();
  const chooser = useRef<HTMLInputElement>(null);
  if (typeof list !== 'string') {
    return (
      <div className="import-file">
        <FileSpreadsheet aria-hidden />
        <span className="rows-text">
          <Name>{list.name}</Name>
        </span>
        <IconButton label={t('Leave out {who}', { who: list.name })} onClick={() => onChange('')}>
          <X />
        </IconButton>
      </div>
    );
  }
  return (
    <div className="field import-list">
      <label htmlFor={id}>{t('Paste a list from a spreadsheet')}</label>
      <TextArea
        id={id}
        rows={5}
        wrap="off"
        value={list}
        placeholder={EXAMPLE}
        aria-describedby={`${id}-note`}
        onChange={({ target }) => onChange(target.value)}
        autoCapitalize="none"
        spellCheck={false}
        data-first
      />
      <p id={`${id}-note`} className="field-note">
        {t('The first line names the columns: login, and any of name, email, quota and state.')}
      </p>
      <Button onClick={() => chooser.current?.click()}>
        <FileSpreadsheet aria-hidden />
        {t('Choose a CSV file')}
      </Button>
      <Input
        ref={chooser}
        type="file"
        accept=".csv,.tsv,.txt,text/csv"
        hidden
        onChange={({ target }) => onChange(target.files?.[0] ?? list)}
      />
    </div>
  );
}
