/** The conflicts that wait for a decision. The server is asked only when their number changes. */
/** @import { Account, Conflict, Folder, KeptSide, Side } from './types' */
import { ask, messageOf } from './daemon.js';
import { h, redraw } from './dom.js';
import { actionButton, button, buttons, card, errorOf, link, name, problem, soft } from './parts.js';
import { counted, moment, size } from './words.js';

const SHOWN_COUNT_MAX = 20;

/** @type {{ conflicts: Conflict[], error?: string }} */
let listing = { conflicts: [] };
let listedCount = 0;
/** @type {Promise<Conflict[]> | undefined} */
let latestRequest;

async function load() {
  const request = (latestRequest = ask('conflicts', {}));
  const answer = await request.then(
    (all) => ({ conflicts: all.filter(({ local }) => local !== null) }),
    (/** @type {unknown} */ error) => ({ conflicts: [], error: messageOf(error) }),
  );
  if (request === latestRequest) listing = answer;
  redraw();
}

/**
 * @param {Folder[]} folders
 * @param {Account} account
 * @returns {Element | false}
 */
export function conflictsCard(folders, { web }) {
  const count = folders.reduce((all, folder) => all + folder.open_conflicts, 0);
  if (count !== listedCount && count > 0) void load();
  listedCount = count;
  if (count === 0) {
    listing = { conflicts: [] };
    return false;
  }
  const { conflicts, error } = listing;
  return card(
    'Conflicts',
    soft(
      'Two devices changed the same file. The version that you do not keep stays in its history or in the trash.',
    ),
    problem(error),
    h('ul', { class: 'conflicts' }, conflicts.slice(0, SHOWN_COUNT_MAX).map(conflictRow)),
    conflicts.length > SHOWN_COUNT_MAX &&
      soft(`And ${counted(conflicts.length - SHOWN_COUNT_MAX, 'more conflict')}.`),
    (error ?? web) &&
      buttons(error && button('Try again', load), web && link('Compare in the web app', `${web}/conflicts`)),
  );
}

/** @param {Conflict} conflict */
function conflictRow({ id, path, device, mine, theirs }) {
  const part = `conflict ${id}`;
  /** @type {(label: string, keep: KeptSide) => Element} */
  const choice = (label, keep) => actionButton(part, label, () => ask('resolve', { id, keep }).finally(load));
  /** @type {(title: string, facts: Side | null, action: Element) => Element} */
  const side = (title, facts, action) =>
    h(
      'div',
      { class: 'conflict-side', role: 'group', 'aria-label': title },
      h(
        'div',
        { class: 'rows-text' },
        h('strong', {}, name(title)),
        soft(facts ? `${moment(facts.time_ms)} · ${size(facts.size)}` : 'Deleted'),
      ),
      action,
    );
  return h(
    'li',
    { class: 'stack', 'data-key': id },
    h('div', { class: 'line' }, h('h3', {}, name(path.slice(1))), theirs && choice('Keep both', 'both')),
    h(
      'div',
      { class: 'conflict-sides' },
      side('Current version', theirs, choice(theirs ? 'Keep' : 'Leave deleted', 'theirs')),
      side(`Version from ${device}`, mine, choice('Keep', 'mine')),
    ),
    errorOf(part),
  );
}
