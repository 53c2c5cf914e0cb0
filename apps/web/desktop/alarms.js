/** The alarms of all folders: a device seems to be destroying the user's files. */
/** @import { Account, Alarm, Folder } from './types' */
import { ask } from './daemon.js';
import { h, redraw } from './dom.js';
import { actionButton, button, buttons, errorOf, link, name, soft } from './parts.js';
import { moment, sentence } from './words.js';

/**
 * The device whose changes the user has asked to accept, and has yet to confirm.
 * @type {string | undefined}
 */
let accepting;

/**
 * @param {Folder[]} folders
 * @param {Account} account
 */
export function alarmCards(folders, { web }) {
  const byDevice = new Map(folders.flatMap(({ alarms }) => alarms.map((alarm) => [alarm.device, alarm])));
  return [...byDevice.values()].map((alarm) => alarmCard(alarm, web));
}

/**
 * @param {Alarm} alarm
 * @param {Account['web']} web
 */
function alarmCard({ device, text, since, needs_other_device }, web) {
  const [part, isAccepting] = [`alarm ${device}`, accepting === device];
  /** @param {string} [value] */
  const setAccepting = (value) => () => {
    accepting = value;
    redraw();
  };
  const accept = () => ask('dismiss-alarm', { device }).finally(setAccepting());
  return h(
    'section',
    { class: 'guard stack', role: 'alert', 'data-key': part },
    h('h2', {}, name(sentence(text))),
    h(
      'p',
      {},
      needs_other_device
        ? 'That is this computer. Disconnect it from the network, and answer the alarm on another device.'
        : 'What that device has changed is not downloaded until you answer.',
      ` A rewind to ${moment(since)} is prepared, which undoes only that device’s changes.`,
    ),
    !web && soft('To see the command for it, run ', h('code', {}, 'cloudsync alarm list')),
    buttons(
      web && link('Review and rewind', web, 'main'),
      !needs_other_device &&
        button(isAccepting ? 'Cancel' : 'This was me…', setAccepting(isAccepting ? undefined : device)),
    ),
    isAccepting && h('p', {}, 'The changes then reach this computer and your other devices.'),
    isAccepting && buttons(actionButton(part, 'Accept the changes', accept, 'danger')),
    errorOf(part),
  );
}
