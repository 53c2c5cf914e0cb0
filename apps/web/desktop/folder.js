/** A synced folder's guard, transfers, problems and locks, and the latest changes of all folders. */
/** @import { Child } from './dom.js' */
/** @import { Icon, Variant } from './parts.js' */
/** @import { Change, Folder, Guard, Lock, Transfer } from './types' */
import { canChoose } from './add-folder.js';
import { ask } from './daemon.js';
import { h, redraw } from './dom.js';
import { actionButton, button, buttons, card, errorOf, icon, link, name, problem, soft } from './parts.js';
import { ACTIVITY, counted, guardWords, moment, sentence, size, span, summary } from './words.js';

const RECENT_COUNT_MAX = 50;
/** @type {Partial<Record<Change['kind'], Icon>>} */
const ACTIVITY_ICONS = {
  uploaded: 'up',
  downloaded: 'down',
  conflict: 'attention',
  'deleted-here': 'deleted',
  'deleted-in-cluster': 'deleted',
};

/**
 * The folder and guard for which the user has asked to delete, and has yet to confirm it.
 * @type {string | undefined}
 */
let confirming;

/**
 * @param {Folder} folder
 * @param {boolean} isMount
 */
export function folderCard(folder, isMount) {
  const { dir, remote, state, guard, error, transfers, problems, problem_count, excluded, locks } = folder;
  const part = `folder ${dir}`;
  /** @type {(label: string, verb: 'open' | 'pause' | 'resume', variant?: Variant) => Element} */
  const action = (label, verb, variant = 'quiet') =>
    actionButton(part, label, () => ask(verb, { dir }), variant);
  const facts = [summary([folder]).text, remote === '/' ? 'all your files' : remote];
  if (isMount) facts.push('downloaded when opened');
  if (excluded.length > 0) facts.push(`${counted(excluded.length, 'folder')} left out`);
  const canRetry = !guard && (error || problem_count > 0);
  return h(
    'section',
    { class: 'card', 'data-key': dir, 'aria-label': dir },
    h(
      'div',
      { class: 'line' },
      icon('folder'),
      h('div', { class: 'rows-text' }, h('h2', {}, name(dir)), soft(name(facts.join(' · ')))),
      buttons(
        action('Open', 'open'),
        !isMount &&
          canChoose(folder) &&
          link('Choose folders', `#choose/${encodeURIComponent(dir)}`, 'quiet'),
        !isMount && (state === 'paused' ? action('Resume', 'resume') : action('Pause', 'pause')),
      ),
    ),
    errorOf(part),
    guard && guardBox(dir, guard, part),
    state === 'offline'
      ? soft(name(sentence(error ?? 'offline')), ' Sync continues by itself.')
      : problem(error),
    folder.is_over_quota &&
      problem('there is no room for some uploads: delete files, or ask an administrator for more'),
    transfers.length > 0 && h('ul', { class: 'rows', 'aria-label': 'Transfers' }, transfers.map(transferRow)),
    problems.length > 0 &&
      h(
        'ul',
        { class: 'rows', 'aria-label': 'Not synced' },
        problems.map(({ path, message }) => row('attention', path || dir, name(sentence(message)))),
      ),
    problem_count > problems.length &&
      soft(`And ${counted(problem_count - problems.length, 'more problem')}.`),
    locks.length > 0 && h('ul', { class: 'rows', 'aria-label': 'Locks' }, locks.map(lockRow)),
    canRetry &&
      buttons(
        folder.is_denied && link('Sign in again', '#sign-in', 'main'),
        !isMount && action('Try again', 'resume', 'plain'),
      ),
  );
}

/**
 * @param {string} dir
 * @param {Guard} guard
 * @param {string} part
 */
function guardBox(dir, guard, part) {
  const { title, text, restore, remove } = guardWords(guard);
  const key = JSON.stringify([dir, guard]);
  /** @param {string} [value] */
  const setConfirming = (value) => () => {
    confirming = value;
    redraw();
  };
  /** @type {(label: string, answer: 'restore' | 'delete', variant: Variant) => Element} */
  const answer = (label, answer, variant) =>
    actionButton(part, label, () => ask('answer', { dir, guard, answer }).finally(setConfirming()), variant);
  const isConfirming = confirming === key;
  // The confirmation is below the button that leads to it, so a double click deletes nothing.
  return h(
    'div',
    { class: 'guard stack', role: 'alert' },
    h('h3', {}, name(title)),
    h('p', {}, text),
    buttons(
      answer(restore, 'restore', 'main'),
      remove && button(isConfirming ? 'Cancel' : `${remove}…`, setConfirming(isConfirming ? undefined : key)),
    ),
    isConfirming &&
      h('p', {}, 'This also changes the files on your other devices, and for people you share them with.'),
    isConfirming && remove && buttons(answer(remove, 'delete', 'danger')),
  );
}

/**
 * @param {Icon} kind
 * @param {string} path
 * @param {...Child} details
 */
function row(kind, path, ...details) {
  return h('li', {}, icon(kind), h('div', { class: 'rows-text' }, name(path), soft(...details)));
}

/** @param {Lock} lock */
function lockRow({ path, holder, keeps_out }) {
  return row(
    'locked',
    path || '/',
    name(keeps_out ? `Locked by ${holder}, so it is read-only here` : 'Locked by you'),
  );
}

/** @param {Transfer} transfer */
function transferRow({ path, size: total, done, is_upload, seconds_left }) {
  const left = seconds_left === null ? '' : ` · ${span(seconds_left)} left`;
  const text = `${is_upload ? 'Uploading' : 'Downloading'} ${size(done)} of ${size(total)}${left}`;
  return row(
    is_upload ? 'up' : 'down',
    path,
    h('progress', { max: total || 1, value: done, 'aria-label': path }),
    text,
  );
}

/** @param {Folder[]} folders */
export function recentCard(folders) {
  const changes = folders.flatMap(({ dir, recent }) => recent.map((change) => ({ ...change, dir })));
  const latest = changes.sort((a, b) => b.time - a.time).slice(0, RECENT_COUNT_MAX);
  /** @param {Change & { dir: string }} change */
  const changeRow = ({ kind, path, time, dir }) =>
    row(
      ACTIVITY_ICONS[kind] ?? 'changed',
      path,
      `${ACTIVITY[kind]} · ${moment(time)}`,
      folders.length > 1 && name(` · ${dir}`),
    );
  return card(
    'Recent changes',
    latest.length > 0
      ? h('ul', { class: 'rows' }, latest.map(changeRow))
      : soft('Nothing since sync was started or resumed.'),
  );
}
