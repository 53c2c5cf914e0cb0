/** The account, the limits, the list of folders, and what CloudSync adds to this computer. */
/** @import { Account, Folder, Limits, Machine, State } from './types' */
import { act, ask, refreshMachine } from './daemon.js';
import { h, redraw } from './dom.js';
import {
  actionButton,
  button,
  buttons,
  card,
  checkbox,
  errorOf,
  field,
  form,
  icon,
  link,
  name,
  problem,
  soft,
  submit,
} from './parts.js';
import { size } from './words.js';

/**
 * What the user has asked for, and has yet to confirm.
 * @type {string | undefined}
 */
let asked;

/** @param {string} [value] */
const setAsked = (value) => () => {
  asked = value;
  redraw();
};

/**
 * @param {State} state
 * @param {Account} account
 * @param {Machine} machine
 */
export function settingsCards({ limits, folders, mount }, account, machine) {
  return [
    h('h1', { class: 'unseen', tabindex: '-1' }, 'Settings'),
    accountCard(account),
    card(
      'Folders',
      h('ul', { class: 'rows' }, folders.map(folderRow)),
      errorOf('remove'),
      ...folders.filter(({ dir }) => asked === `move ${dir}`).map(moveForm),
      buttons(link('Add a folder', '#add')),
    ),
    machine.can_mount && mountCard(mount, machine),
    limitsCard(limits),
    machineCard(machine),
  ];
}

/** @param {Account} account */
function accountCard({ login, web, path, error }) {
  const isLeaving = asked === 'sign-out';
  return card(
    'Account',
    login && h('p', {}, 'Signed in as ', h('strong', {}, name(login)), web && ` at ${web}`),
    path && soft(`Connection: ${path}`),
    problem(error),
    buttons(
      web && link('Open the web app', web),
      link('Sign in again', '#sign-in'),
      button(isLeaving ? 'Cancel' : 'Sign out…', setAsked(isLeaving ? undefined : 'sign-out')),
    ),
    isLeaving &&
      h(
        'p',
        {},
        'Sync stops. Your files stay on this computer, and so do changes that are not uploaded yet.',
      ),
    isLeaving &&
      buttons(actionButton('account', 'Sign out', () => ask('sign-out', {}).finally(setAsked()), 'danger')),
    errorOf('account'),
  );
}

/** @param {Folder} folder */
function folderRow({ dir, remote }) {
  const isRemoving = asked === `remove ${dir}`;
  const note = isRemoving
    ? 'Its files stay on this computer and on the server.'
    : `Paired with ${remote === '/' ? 'all your files' : remote}`;
  return h(
    'li',
    { 'data-key': dir },
    icon('folder'),
    h('div', { class: 'rows-text' }, name(dir), soft(name(note))),
    isRemoving &&
      actionButton('remove', 'Stop syncing', () => ask('remove', { dir }).finally(setAsked()), 'danger'),
    !isRemoving && button('Move folder…', setAsked(`move ${dir}`)),
    button(isRemoving ? 'Cancel' : 'Stop syncing…', setAsked(isRemoving ? undefined : `remove ${dir}`)),
  );
}

/** @param {Folder} folder */
function moveForm({ dir }) {
  return form(
    'move',
    (input) => ask('move', { dir, to: input('to')?.value ?? '' }).then(setAsked()),
    field(
      'New place',
      { name: 'to', value: dir, required: true },
      'Its full path. Nothing is downloaded again.',
    ),
    errorOf('move'),
    buttons(submit('move', 'Move', 'Moving…'), button('Cancel', setAsked())),
  );
}

/**
 * @param {Folder | null} mount
 * @param {Machine} machine
 */
function mountCard(mount, { dir }) {
  return card(
    'Files on demand',
    soft('A mount shows all your files without filling the disk: each is downloaded when you open it.'),
    mount
      ? h(
          'div',
          { class: 'line' },
          icon('folder'),
          h('div', { class: 'rows-text' }, name(mount.dir)),
          actionButton('mount', 'Unmount', () => ask('set-mount', {})),
        )
      : form(
          'mount',
          (input) => ask('set-mount', { dir: input('mount')?.value ?? '' }).then(() => (location.hash = '')),
          field(
            'Place of the mount',
            { name: 'mount', value: dir && `${dir} Drive`, required: true },
            'An empty or a new folder.',
          ),
          buttons(submit('mount', 'Mount', 'Mounting…', 'plain')),
        ),
    errorOf('mount'),
  );
}

/** @param {Limits} limits */
function limitsCard(limits) {
  /** @param {Partial<Limits>} changed */
  const change = (changed) => ask('limit', { limits: { ...limits, ...changed } });
  /** @param {HTMLInputElement} [input] */
  const bytes = (input) => (input?.value ? Math.round(input.valueAsNumber * 1000) : null);
  /** @type {(label: string, key: 'upload' | 'download') => Element} */
  const rate = (label, key) =>
    field(
      `${label}, in kB/s`,
      {
        name: key,
        type: 'number',
        min: 10,
        step: 'any',
        placeholder: 'No limit',
        value: limits[key] ? limits[key] / 1000 : '',
      },
      limits[key] ? `Now at most ${size(limits[key])}/s` : 'Now unlimited',
    );
  /** @type {(label: string, key: 'metered' | 'battery') => Element} */
  const hold = (label, key) =>
    checkbox(label, {
      checked: limits[key],
      onchange: () => act('limits', () => change({ [key]: !limits[key] })),
    });
  return card(
    'Limits',
    form(
      'limits',
      (input) => change({ upload: bytes(input('upload')), download: bytes(input('download')) }),
      h(
        'div',
        { class: 'rates' },
        rate('Upload', 'upload'),
        rate('Download', 'download'),
        submit('limits', 'Save limits', 'Saving…', 'plain'),
      ),
    ),
    hold('Metered network: hold back files above 1 MB', 'metered'),
    hold('Hold them back while on battery', 'battery'),
    errorOf('limits'),
  );
}

/** @param {Machine} machine */
function machineCard({ is_autostart, has_menu, version }) {
  /** @type {(label: string, action: 'set-autostart' | 'set-menu', isOn: boolean | null) => Element | false} */
  const option = (label, action, isOn) =>
    isOn !== null &&
    checkbox(label, {
      checked: isOn,
      onchange: () => act('machine', () => ask(action, { is_on: !isOn }).then(refreshMachine)),
    });
  return card(
    'This computer',
    option('Start CloudSync when I log in', 'set-autostart', is_autostart),
    option('Show “Copy link”, “Version history” and “Lock” in Nautilus and Dolphin', 'set-menu', has_menu),
    errorOf('machine'),
    buttons(
      actionButton('machine', 'Quit CloudSync', () => ask('quit', {})),
      soft(`Version ${version}`),
    ),
  );
}
