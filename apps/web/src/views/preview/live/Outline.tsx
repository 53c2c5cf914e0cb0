import { Heading1, Heading2, Heading3, TableOfContents } from 'lucide-react';
import { useState } from 'react';
import type * as Y from 'yjs';
import { IconButton } from '../../../ui/Button';
import { Menu, type Action } from '../../../ui/Menu';
import { t } from '../../../words/words';
import { headingsIn, type Heading } from './headings';

/** Deeper headings are left out. */
const ICONS = [Heading1, Heading2, Heading3];

/** A menu of a note's headings. */
export function Outline({ text, onChoose }: { text: Y.Text; onChoose: (anchor: string) => void }) {
  const [headings, setHeadings] = useState<Heading[]>([]);
  const actions = headings.flatMap(({ title, level, anchor }): Action[] => {
    const icon = ICONS[level - 1];
    return icon && title ? [{ label: title, icon, depth: level - 1, run: () => onChoose(anchor) }] : [];
  });
  const none = { label: t('No headings yet'), icon: TableOfContents, run: () => undefined };
  return (
    <Menu
      actions={actions.length > 0 ? actions : [none]}
      onOpen={() => setHeadings(headingsIn(text.toJSON()))}
    >
      <IconButton label={t('Outline')}>
        <TableOfContents />
      </IconButton>
    </Menu>
  );
}
