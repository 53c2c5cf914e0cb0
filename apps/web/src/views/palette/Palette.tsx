import { useQueryClient } from '@tanstack/react-query';
import {
  CircleArrowDown,
  CircleUserRound,
  Clock,
  Folder,
  GitMerge,
  Images,
  Inbox,
  Link2,
  LogOut,
  Search,
  Star,
  Trash2,
  Users,
  type LucideIcon,
} from 'lucide-react';
import { useEffect, useId, useMemo, useState, type KeyboardEvent, type ReactNode } from 'react';
import { placeOf } from '../../api/items';
import { childOf, HOME, namesOf, parentOf, type Place } from '../../places/place';
import { goTo, useView } from '../../places/router';
import { searchFrom, type View } from '../../places/address';
import { NO_TERMS } from '../../places/terms';
import { act } from '../../state/act';
import type { Folder as FolderListing } from '../../state/folder';
import { keys } from '../../state/keys';
import { useMarks } from '../../state/marks';
import { useSignOut } from '../../state/session';
import { allPaletteActions } from '../../state/offers';
import { Dialog } from '../../ui/Dialog';
import { EntryIcon } from '../../ui/Icons';
import { Input } from '../../ui/Input';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { foldForSearch, quoted } from '../../text/text';
import './palette.css';

const SHOWN_COUNT_MAX = 40;

interface Item {
  key: string;
  text: string;
  /** The item's location. */
  hint?: string;
  icon: ReactNode;
  run: () => unknown;
}

const PAGES: [string, LucideIcon, View][] = [
  [t('My files'), Folder, { view: 'folder', place: HOME }],
  [t('Photos'), Images, { view: 'photos', folder: HOME }],
  [t('Offline files'), CircleArrowDown, { view: 'offline' }],
  [t('Shared with me'), Users, { view: 'shared' }],
  [t('Inbox'), Inbox, { view: 'inbox' }],
  [t('My links'), Link2, { view: 'links' }],
  [t('Recent'), Clock, { view: 'recent' }],
  [t('Favourites'), Star, { view: 'favourites' }],
  [t('Trash'), Trash2, { view: 'trash', place: HOME }],
  [t('Conflicts'), GitMerge, { view: 'conflicts' }],
  [t('Account'), CircleUserRound, { view: 'account' }],
];

/** Opens the palette on Ctrl+K from any view. */
export function PaletteKey() {
  const [isOpen, setOpen] = useState(false);
  useEffect(() => {
    const open = (event: globalThis.KeyboardEvent) => {
      if (!(event.ctrlKey || event.metaKey) || event.key.toLowerCase() !== 'k') return;
      event.preventDefault();
      if (document.querySelector('dialog:modal') === null) setOpen(true);
    };
    window.addEventListener('keydown', open);
    return () => window.removeEventListener('keydown', open);
  }, []);
  return isOpen && <Palette onClose={() => setOpen(false)} />;
}

/** The command palette: finds destinations and actions by name. */
function Palette({ onClose }: { onClose: () => void }) {
  const [text, setText] = useState('');
  const [active, setActive] = useState(0);
  const id = useId();
  const items = useItems();
  const view = useView();
  const shown = useMemo(
    () => [...matching(items, text), ...searchFor(text.trim(), view)],
    [items, text, view],
  );
  const run = (item: Item | undefined) => {
    if (item === undefined) return;
    onClose();
    act(item.run);
  };
  const onKeyDown = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step !== undefined) setActive((active + step + shown.length) % Math.max(shown.length, 1));
    else if (event.key === 'Enter') run(shown[active]);
    else return;
    event.preventDefault();
  };
  return (
    <Dialog title={t('Quick actions')} onClose={onClose} isWide>
      <div className="palette">
        <Search aria-hidden />
        <Input
          data-first
          type="text"
          role="combobox"
          aria-expanded
          aria-controls={id}
          aria-activedescendant={shown.length > 0 ? `${id}-${active}` : undefined}
          aria-label={t('What are you looking for?')}
          placeholder={t('What are you looking for?')}
          value={text}
          spellCheck={false}
          onChange={(event) => {
            setText(event.target.value);
            setActive(0);
          }}
          onKeyDown={onKeyDown}
        />
      </div>
      <ul id={id} role="listbox" className="palette-items" aria-label={t('Quick actions')}>
        {shown.map((item, index) => (
          <li
            key={item.key}
            id={`${id}-${index}`}
            role="option"
            aria-selected={index === active}
            ref={(element) => {
              if (index === active) element?.scrollIntoView({ block: 'nearest' });
            }}
            onPointerMove={() => setActive(index)}
            onClick={() => run(item)}
          >
            {item.icon}
            <Name>{item.text}</Name>
            {item.hint && <span className="soft">{item.hint}</span>}
          </li>
        ))}
      </ul>
    </Dialog>
  );
}

function useItems(): Item[] {
  const client = useQueryClient();
  const view = useView();
  const marks = useMarks().data;
  const signOut = useSignOut();
  return useMemo(() => {
    const folder =
      view.view === 'folder' ? view.place : view.view === 'preview' ? parentOf(view.place) : undefined;
    const listing = folder && client.getQueryData<FolderListing>(keys.folder(folder));
    const entryItem = (to: Place, name: string, kind: string): Item => ({
      key: JSON.stringify(to),
      text: name,
      hint: namesOf(parentOf(to)).join(' / '),
      icon: <EntryIcon kind={kind === 'dir' ? 'dir' : 'file'} name={name} />,
      run: () => goTo({ view: kind === 'dir' ? 'folder' : 'preview', place: to }),
    });
    const all = [
      ...PAGES.map(([text, Icon, to]): Item => {
        return { key: `to ${text}`, text, icon: <Icon aria-hidden />, run: () => goTo(to) };
      }),
      ...allPaletteActions().flatMap(({ what, actions }) =>
        actions.map(({ label, icon: Icon, run }): Item => {
          return { key: `do ${label} ${what}`, text: label, hint: what, icon: <Icon aria-hidden />, run };
        }),
      ),
      ...[...(marks?.favourites ?? []), ...(marks?.recent ?? [])].map((item) =>
        entryItem(placeOf(item), item.name, item.kind),
      ),
      ...(folder && listing
        ? listing.entries.map((each) => entryItem(childOf(folder, each.name), each.name, each.kind))
        : []),
      { key: 'sign out', text: t('Sign out'), icon: <LogOut aria-hidden />, run: signOut },
    ];
    return [...new Map(all.toReversed().map((item) => [item.key, item])).values()].reverse();
  }, [client, view, marks, signOut]);
}

/** The item that runs a full search for the typed text. */
function searchFor(q: string, view: View): Item[] {
  if (q === '') return [];
  const run = () => goTo({ ...searchFrom(view), terms: { ...NO_TERMS, q } });
  return [
    { key: 'search', text: t('Search for {text}', { text: quoted(q) }), icon: <Search aria-hidden />, run },
  ];
}

/** Prefix matches rank above substring matches. */
function matching(items: readonly Item[], text: string): Item[] {
  const wanted = foldForSearch(text.trim());
  const [first, second]: [Item[], Item[]] = [[], []];
  for (const item of items) {
    const name = foldForSearch(item.text);
    if (name.startsWith(wanted)) first.push(item);
    else if (name.includes(wanted)) second.push(item);
    if (first.length >= SHOWN_COUNT_MAX) break;
  }
  return [...first, ...second].slice(0, SHOWN_COUNT_MAX);
}
