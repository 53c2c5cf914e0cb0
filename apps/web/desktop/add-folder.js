/** Choosing what to sync: for a new folder before its first download, and for one that is synced already. */
/** @import { Handler } from './dom.js' */
/** @import { Inputs } from './parts.js' */
/** @import { Account, Folder, Machine } from './types' */
import { Chooser } from './chooser.js';
import { ask, refreshMachine } from './daemon.js';
import { h, redraw } from './dom.js';
import { buttons, checkbox, errorOf, field, form, gate, link, name, problem, soft, submit } from './parts.js';

/** @type {Chooser | undefined} */
let chooser;

/** Drops the choices that were not saved. */
export function forgetChoices() {
  chooser = undefined;
}

/**
 * @param {Account} account
 * @param {Machine} machine
 * @param {boolean} isFirst
 */
export function addScreen(account, { dir, is_autostart, has_menu, can_mount }, isFirst) {
  if (account.error) {
    forgetChoices();
    return gate(
      account.is_transient ? 'Connecting to the server' : 'Cannot connect',
      account.is_transient ? soft(name(account.error)) : problem(account.error),
      buttons(link('Sign in again', '#sign-in'), !isFirst && link('Cancel', '#')),
    );
  }
  chooser ??= new Chooser({});
  /** @type {Handler} */
  const chooseRemote = (event) => {
    chooser = new Chooser({ top: /** @type {HTMLInputElement} */ (event.target).value });
    redraw();
  };
  const remote = field(
    'Folder on the server',
    { name: 'remote', value: '/', required: true, onchange: chooseRemote },
    '/ stands for all your files. A folder that does not exist is created.',
  );
  return gate(
    isFirst ? 'Choose what to sync' : 'Add a folder',
    account.login && soft('Signed in as ', h('strong', {}, name(account.login))),
    form(
      'add',
      add,
      field(
        'Folder on this computer',
        { name: 'dir', value: isFirst ? dir : '', required: true },
        'Files that are already in it are uploaded.',
      ),
      isFirst ? h('details', {}, h('summary', {}, 'Sync only one folder of the server'), remote) : remote,
      h(
        'div',
        { class: 'field' },
        h('h2', {}, 'Folders to keep on this computer'),
        chooser.view(),
        soft(
          'If you untick a folder that is here already, its files are uploaded and then removed from this computer.',
        ),
      ),
      isFirst &&
        is_autostart === false &&
        checkbox('Start CloudSync when I log in', { name: 'autostart', checked: true }),
      isFirst &&
        has_menu === false &&
        checkbox('Add a menu to my file manager', { name: 'menu', checked: true }),
      errorOf('add'),
      buttons(
        submit('add', 'Start syncing', 'Starting…'),
        isFirst ? link('Use another account', '#sign-in') : link('Cancel', '#'),
        isFirst && can_mount && link('Files on demand instead', '#settings', 'quiet'),
      ),
    ),
  );
}

/** @param {Inputs} input */
async function add(input) {
  const [dir, remote] = [input('dir')?.value ?? '', input('remote')?.value ?? ''];
  // Without the list, the user has had no chance to leave anything out.
  if (!(await chooser?.isListed())) throw new Error('the folders on the server could not be listed');
  const excluded = [...(chooser?.excluded ?? [])];
  if (input('autostart')?.checked) await ask('set-autostart', { is_on: true });
  if (input('menu')?.checked) await ask('set-menu', { is_on: true });
  await ask('add', { dir, remote: `/${remote.replace(/^\//, '')}`, excluded });
  await refreshMachine();
  location.hash = '';
}

/**
 * The daemon knows a folder's exclusions only while it is syncing it.
 * @param {Folder} folder
 */
export function canChoose({ state, guard, error }) {
  return state !== 'paused' && state !== 'starting' && !guard && !error;
}

/** @param {Folder} folder */
export function chooseScreen({ dir, excluded }) {
  chooser ??= new Chooser({ dir, excluded });
  const wanted = chooser.excluded;
  const save = async () => {
    // Exclusions come first, so that including a parent downloads nothing of them.
    for (const path of wanted)
      if (!excluded.includes(path)) await ask('exclude', { dir, path, is_excluded: true });
    // Sorted, so that a folder is included before those inside it.
    for (const path of excluded.toSorted()) {
      const isLeftOut = [...wanted].some((other) => `${path}/`.startsWith(`${other}/`));
      if (!isLeftOut) await ask('exclude', { dir, path, is_excluded: false });
    }
    location.hash = '';
  };
  return gate(
    'Choose folders',
    soft(
      'A folder that you untick is removed from ',
      name(dir),
      ' once its changes are uploaded. It stays on the server.',
    ),
    form(
      'choose',
      save,
      chooser.view(),
      errorOf('choose'),
      buttons(submit('choose', 'Save', 'Saving…'), link('Cancel', '#')),
    ),
  );
}
