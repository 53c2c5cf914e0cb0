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
 * The folder that the user has asked to stop syncing, and has yet to confirm.
 * @type {string | undefined}
 */
let removing;

/**
 * @param {State} state
 * @param {Account} account
 * @param {Machine} machine
 */
export function settingsCards({ limits, folders }, account, machine) {
  return [
    h('h1', { class: 'unseen', tabindex: '-1' }, 'Settings'),
    accountCard(account),
    card(
      'Folders',
      h('ul', { class: 'rows' }, folders.map(folderRow)),
      errorOf('remove'),
      buttons(link('Add a folder', '#add')),
    ),
    limitsCard(limits),
    machineCard(machine),
  ];
}

/** @param {Account} account */
function accountCard({ login, web, path, error }) {
  return card(
    'Account',
    login && h('p', {}, 'Signed in as ', h('strong', {}, name(login)), web && ` at ${web}`),
    path && soft(`Connection: ${path}`),
    problem(error),
    buttons(web && link('Open the web app', web), link('Sign in again', '#sign-in')),
  );
}

/** @param {Folder} folder */
function folderRow({ dir, remote }) {
  /** @param {string} [value] */
  const setRemoving = (value) => () => {
    removing = value;
    redraw();
  };
  const isRemoving = removing === dir;
  const note = isRemoving
    ? 'Its files stay on this computer and on the server.'
    : `Paired with ${remote === '/' ? 'all your files' : remote}`;
  return h(
    'li',
    { 'data-key': dir },
    icon('folder'),
    h('div', { class: 'rows-text' }, name(dir), soft(name(note))),
    isRemoving &&
      actionButton('remove', 'Stop syncing', () => ask('remove', { dir }).finally(setRemoving()), 'danger'),
    button(isRemoving ? 'Cancel' : 'Stop syncing…', setRemoving(isRemoving ? undefined : dir)),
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
    option('Show “Copy link” and “Version history” in Nautilus and Dolphin', 'set-menu', has_menu),
    errorOf('machine'),
    buttons(
      actionButton('machine', 'Quit CloudSync', () => ask('quit', {})),
      soft(`Version ${version}`),
    ),
  );
}
