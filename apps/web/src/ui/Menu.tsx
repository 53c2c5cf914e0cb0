import * as ContextMenu from '@radix-ui/react-context-menu';
import * as DropdownMenu from '@radix-ui/react-dropdown-menu';
import { EllipsisVertical, type LucideIcon } from 'lucide-react';
import { useState, type MouseEvent, type ReactNode } from 'react';
import { act } from '../state/act';
import { isPhone } from '../state/device';
import { t } from '../words/words';
import { IconButton } from './Button';
import './menu.css';

/** An action, shown as a toolbar button or menu item. */
export interface Action {
  label: string;
  icon: LucideIcon;
  run: () => unknown;
  /** The keyboard shortcut. */
  keys?: string;
  isDangerous?: boolean;
  /** Set for one of several alternatives. */
  isChosen?: boolean;
  /** A line separates it from a neighbour of another group. */
  group?: string;
  /** How far it is indented. */
  depth?: number;
  /** It gets no button of its own in a crowded toolbar. */
  isMinor?: boolean;
}

interface MenuProps {
  actions: readonly Action[];
  /** For actions that are costly to work out. */
  onOpen?: () => void;
  children: ReactNode;
}

/** A button that opens a menu; `children` is the button. */
export function Menu({ actions, onOpen, children }: MenuProps) {
  const [trigger, setTrigger] = useState<HTMLElement | null>(null);
  const [isOpen, setOpen] = useState(false);
  const toggle = (opens: boolean) => {
    if (opens) onOpen?.();
    setOpen(opens);
  };
  return (
    <DropdownMenu.Root modal={false} open={isOpen} onOpenChange={toggle}>
      <DropdownMenu.Trigger
        asChild
        ref={setTrigger}
        onPointerDown={ignoreForSheet}
        onClick={() => isPhone.get() && toggle(true)}
      >
        {children}
      </DropdownMenu.Trigger>
      {/* Everything outside an open dialog is inert. */}
      <DropdownMenu.Portal container={trigger?.closest('dialog')}>
        <DropdownMenu.Content className="menu" align="end" sideOffset={6} collisionPadding={8}>
          {actions.map((action, index) => (
            <DropdownMenu.Item
              key={index}
              className={classOf(action, actions[index - 1])}
              data-depth={action.depth}
              {...(action.isChosen !== undefined && {
                role: 'menuitemradio',
                'aria-checked': action.isChosen,
              })}
              onPointerUp={ignoreForSheet}
              onSelect={() => act(action.run)}
            >
              <ActionText {...action} />
            </DropdownMenu.Item>
          ))}
        </DropdownMenu.Content>
      </DropdownMenu.Portal>
    </DropdownMenu.Root>
  );
}

/** An area with a context menu, opened by right-click or long press. */
export function ContextMenuArea({ actions, children }: { actions: readonly Action[]; children: ReactNode }) {
  return (
    <ContextMenu.Root modal={false}>
      <ContextMenu.Trigger asChild>{children}</ContextMenu.Trigger>
      <ContextMenu.Portal>
        <ContextMenu.Content className="menu" collisionPadding={8} hidden={actions.length === 0}>
          {actions.map((action, index) => (
            <ContextMenu.Item
              key={action.label}
              className={classOf(action, actions[index - 1])}
              onPointerUp={ignoreForSheet}
              onSelect={() => act(action.run)}
            >
              <ActionText {...action} />
            </ContextMenu.Item>
          ))}
        </ContextMenu.Content>
      </ContextMenu.Portal>
    </ContextMenu.Root>
  );
}

/** Opens the enclosing context menu without a right-click, so that a long list needs only one menu. */
export function MoreButton() {
  const open = ({ currentTarget }: MouseEvent<HTMLElement>) => {
    const { right: clientX, bottom: clientY } = currentTarget.getBoundingClientRect();
    currentTarget.dispatchEvent(
      new globalThis.MouseEvent('contextmenu', { bubbles: true, clientX, clientY }),
    );
  };
  return (
    <IconButton label={t('More')} aria-haspopup="menu" tabIndex={-1} onClick={open}>
      <EllipsisVertical />
    </IconButton>
  );
}

/** A sheet may appear beneath the finger, so only a whole click opens it or chooses from it. */
function ignoreForSheet(event: MouseEvent) {
  if (isPhone.get()) event.preventDefault();
}

function classOf({ isDangerous, group }: Action, previous: Action | undefined): string {
  const startsGroup = previous !== undefined && previous.group !== group;
  return `menu-item${isDangerous ? ' menu-danger' : ''}${startsGroup ? ' menu-first' : ''}`;
}

function ActionText({ icon: Icon, label, keys }: Action) {
  return (
    <>
      <Icon aria-hidden />
      <span>{label}</span>
      {keys && <kbd>{keys}</kbd>}
    </>
  );
}
