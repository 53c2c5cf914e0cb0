/**
 * The desktop app: the page that the sync daemon serves. It is plain JavaScript, so that building the desktop client
 * needs no Node.js. Every screen is a function of the daemon's state and of the address after the `#`.
 */
/** @import { Child } from './dom.js' */
/** @import { Account, State } from './types' */
import { addScreen, canChoose, chooseScreen, forgetChoices } from './add-folder.js';
import { alarmCards } from './alarms.js';
import { conflictsCard } from './conflicts.js';
import { ask, daemon, errors, follow } from './daemon.js';
import { h, keyOf, patchChildren, redraw } from './dom.js';
import { folderCard, recentCard } from './folder.js';
import { actionButton, brand, errorOf, gate, icon, link, name, soft } from './parts.js';
import { settingsCards } from './settings.js';
import { signInScreen } from './sign-in.js';
import { counted, summary } from './words.js';

const root = document.getElementById('root') ?? document.body;
/** @type {string | undefined} */
let shownKey;

function screen() {
  const { state, machine, isGone } = daemon;
  if (isGone) {
    return gate(
      'CloudSync is not running',
      soft('Open CloudSync again from your applications, or run:'),
      h('p', {}, h('code', {}, 'cloudsync sync app')),
    );
  }
  if (state === undefined || machine === undefined) return h('main');
  const place = location.hash.slice(1);
  const { account, folders, mount } = state;
  if (account === null || state.sign_in.stage !== 'none' || place === 'sign-in') {
    forgetChoices();
    return signInScreen(state, machine);
  }
  const isFirst = folders.length === 0 && !mount;
  if ((isFirst && place !== 'settings') || place === 'add') return addScreen(account, machine, isFirst);
  const chosen = folders.find(({ dir }) => place === `choose/${encodeURIComponent(dir)}`);
  if (chosen && canChoose(chosen)) return chooseScreen(chosen);
  forgetChoices();
  return place === 'settings'
    ? frame('#settings', settingsCards(state, account, machine))
    : frame('#', statusCards(state, account));
}

/**
 * @param {string} current
 * @param {Child[]} cards
 */
function frame(current, cards) {
  /** @type {(label: string, href: string) => Element} */
  const tab = (label, href) => h('a', { href, 'aria-current': href === current && 'page' }, label);
  return h(
    'div',
    { class: 'app', 'data-key': current },
    h('header', { class: 'line' }, brand(), h('nav', {}, tab('Status', '#'), tab('Settings', '#settings'))),
    h('main', { class: 'stack' }, cards),
  );
}

/**
 * @param {State} state
 * @param {Account} account
 */
function statusCards({ folders, mount }, account) {
  const places = mount ? [...folders, mount] : folders;
  const { mood, text } = summary(places);
  const isPaused = folders.some((folder) => folder.state === 'paused');
  const hero = h(
    'div',
    { class: 'card' },
    h(
      'div',
      { class: 'line' },
      h('span', { class: `mood mood-${mood}` }, icon(mood)),
      h(
        'div',
        { class: 'rows-text' },
        h('h1', { tabindex: '-1' }, text),
        soft(account.login && name(`${account.login} · `), counted(places.length, 'folder')),
      ),
      folders.length > 0 &&
        actionButton('all', isPaused ? 'Resume syncing' : 'Pause syncing', () =>
          ask(isPaused ? 'resume' : 'pause', {}),
        ),
    ),
    errorOf('all'),
    daemon.newerVersion &&
      h(
        'div',
        { class: 'line' },
        h('p', { class: 'rows-text' }, `A newer version is available: ${daemon.newerVersion}`),
        account.web && link('Get it', `${account.web}/desktop`),
      ),
  );
  return [
    hero,
    ...alarmCards(places, account),
    h(
      'div',
      { class: 'stack' },
      places.map((place) => folderCard(place, place === mount)),
    ),
    conflictsCard(folders, account),
    recentCard(folders),
  ];
}

addEventListener('redraw', () => {
  const wanted = screen();
  const key = keyOf(wanted);
  patchChildren(root, h('div', {}, wanted));
  document.title = `${root.querySelector('h1')?.textContent ?? 'Loading'} – CloudSync`;
  if (key !== shownKey) {
    const first = root.querySelector('[autofocus]') ?? root.querySelector('h1');
    if (first instanceof HTMLElement) first.focus();
  }
  shownKey = key;
});
addEventListener('hashchange', () => {
  errors.clear();
  redraw();
});
document.addEventListener('visibilitychange', () => void follow());
void follow();
