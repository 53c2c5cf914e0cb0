import {
  Bold,
  Code,
  Heading,
  Image,
  Italic,
  Link,
  List,
  ListChecks,
  ListOrdered,
  Redo2,
  Table,
  TextQuote,
  Undo2,
  type LucideIcon,
} from 'lucide-react';
import { useRef, type RefObject } from 'react';
import { IconButton } from '../../../ui/Button';
import { Input } from '../../../ui/Input';
import { t } from '../../../words/words';
import * as formats from './formatting';
import type { LiveEditor } from './LiveEditor';

const FORMATS: [string, LucideIcon, formats.Format][] = [
  [t('Heading'), Heading, formats.heading],
  [t('Bold'), Bold, formats.bold],
  [t('Italic'), Italic, formats.italic],
  [t('Bulleted list'), List, formats.bullets],
  [t('Numbered list'), ListOrdered, formats.numbers],
  [t('Task list'), ListChecks, formats.tasks],
  [t('Quotation'), TextQuote, formats.quote],
  [t('Source code'), Code, formats.code],
  [t('Insert link'), Link, formats.link],
  [t('Insert table'), Table, formats.table(t('Heading'))],
];

/** The buttons that write Markdown. */
export function Toolbar({ editor }: { editor: RefObject<LiveEditor | undefined> }) {
  const chooser = useRef<HTMLInputElement>(null);
  return (
    // The text keeps the focus, and a phone its keyboard.
    <div
      className="formats"
      role="group"
      aria-label={t('Formatting')}
      data-moves
      onMouseDown={(event) => event.preventDefault()}
    >
      <IconButton label={t('Undo typing')} onClick={() => editor.current?.step('undo')}>
        <Undo2 />
      </IconButton>
      <IconButton label={t('Redo typing')} onClick={() => editor.current?.step('redo')}>
        <Redo2 />
      </IconButton>
      {FORMATS.map(([label, Icon, format]) => (
        <IconButton key={label} label={label} onClick={() => editor.current?.format(format)}>
          <Icon />
        </IconButton>
      ))}
      <IconButton label={t('Insert image')} onClick={() => chooser.current?.click()}>
        <Image />
      </IconButton>
      <Input
        ref={chooser}
        type="file"
        accept="image/*"
        multiple
        hidden
        onChange={({ target }) => {
          editor.current?.addImages([...(target.files ?? [])]);
          target.value = '';
        }}
      />
    </div>
  );
}
