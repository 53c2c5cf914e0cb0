/** Buttons, fields and icons, with the classes of the web app's `src/ui`. */
/** @import { Attributes, Child, Handler } from './dom.js' */
import { act, busy, errors } from './daemon.js';
import { h } from './dom.js';
import { sentence } from './words.js';

/**
 * @typedef {keyof typeof ICONS} Icon
 * @typedef {'main' | 'plain' | 'quiet' | 'danger'} Variant
 * @typedef {(name: string) => HTMLInputElement | undefined} Inputs
 */

const ICONS = {
  synced: 'M5 12.5l4.5 4.5L19 7.5',
  syncing: 'M4 11a8 8 0 0 1 14.5-3.5M19 3v5h-5M20 13a8 8 0 0 1-14.5 3.5M5 21v-5h5',
  paused: 'M9 6v12M15 6v12',
  offline: 'M7 18a4.5 4.5 0 0 1-.6-8.9 6 6 0 0 1 11.6 1A4 4 0 0 1 17.5 18zM4 4l16 17',
  attention: 'M12 5v9M12 18.5v.1',
  folder: 'M3 7a2 2 0 0 1 2-2h4l2 2.5h8a2 2 0 0 1 2 2V17a2 2 0 0 1-2 2H5a2 2 0 0 1-2-2z',
  up: 'M12 19V5M6 11l6-6 6 6',
  down: 'M12 5v14M6 13l6 6 6-6',
  changed: 'M5 12h14M13 6l6 6-6 6',
  deleted: 'M6 6l12 12M18 6L6 18',
  locked: 'M6 11h12v9H6zM8.5 11V8a3.5 3.5 0 0 1 7 0v3',
  open: 'M9 6l6 6-6 6',
};

/** @param {Icon} kind */
export function icon(kind) {
  const attributes = { class: `icon icon-${kind}`, viewBox: '0 0 24 24', 'aria-hidden': 'true' };
  return h('svg', attributes, h('path', { d: ICONS[kind] }));
}

export function brand() {
  return h(
    'span',
    { class: 'app-brand' },
    h('img', { src: `${location.pathname}/icon.svg`, alt: '' }),
    'CloudSync',
  );
}

/**
 * A name, with control characters and those that reverse text shown as code points.
 * @param {string} text
 */
export function name(text) {
  const parts = text.split(/([\p{Cc}\u2028-\u202e\u2066-\u2069])/u).map((part, index) => {
    const code = `U+${part.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')}`;
    return index % 2 === 0 ? part : h('span', { class: 'name-control', 'data-code': code }, part);
  });
  return h('bdi', { class: 'name' }, parts);
}

/**
 * @param {string} label
 * @param {Handler} onclick
 * @param {Variant} variant
 * @param {Attributes} attributes
 */
export function button(label, onclick, variant = 'plain', attributes = {}) {
  return h('button', { type: 'button', class: `button button-${variant}`, onclick, ...attributes }, label);
}

/**
 * A button that runs `work` as an action of one part of the page. It keeps the focus while that is busy.
 * @param {string} part
 * @param {string} label
 * @param {() => Promise<unknown>} work
 * @param {Variant} variant
 */
export function actionButton(part, label, work, variant = 'plain') {
  return button(label, () => act(part, work), variant, { 'aria-disabled': String(busy.has(part)) });
}

/**
 * @param {string} label
 * @param {string} href
 * @param {Variant} variant
 */
export function link(label, href, variant = 'plain') {
  const target = href.startsWith('#') ? undefined : '_blank';
  return h('a', { class: `button button-${variant}`, href, target, rel: 'noreferrer' }, label);
}

/** @param {...Child} children */
export function buttons(...children) {
  return h('div', { class: 'buttons' }, ...children);
}

/**
 * A form whose `work` gets a way to find its fields by name.
 * @param {string} part
 * @param {(input: Inputs) => Promise<unknown>} work
 * @param {...Child} children
 */
export function form(part, work, ...children) {
  /** @type {Handler} */
  const onsubmit = (event) => {
    event.preventDefault();
    const inputs = [.../** @type {Element} */ (event.currentTarget).querySelectorAll('input')];
    void act(part, () => work((name) => inputs.find((input) => input.name === name)));
  };
  return h('form', { class: 'stack', onsubmit }, ...children);
}

/**
 * @param {string} part
 * @param {string} label
 * @param {string} busyLabel
 * @param {Variant} variant
 */
export function submit(part, label, busyLabel, variant = 'main') {
  const attributes = { class: `button button-${variant}`, 'aria-disabled': String(busy.has(part)) };
  return h('button', attributes, busy.has(part) ? busyLabel : label);
}

/**
 * @param {string} label
 * @param {Attributes & { name: string }} attributes
 * @param {string} [note]
 */
export function field(label, attributes, note) {
  const id = `field-${attributes.name}`;
  return h(
    'div',
    { class: 'field' },
    h('label', { for: id }, label),
    h('input', { id, spellcheck: 'false', 'aria-describedby': note && `${id}-note`, ...attributes }),
    note && h('p', { class: 'field-note', id: `${id}-note` }, note),
  );
}

/**
 * @param {string} label
 * @param {Attributes} attributes
 */
export function checkbox(label, attributes) {
  return h('label', { class: 'check' }, h('input', { type: 'checkbox', ...attributes }), label);
}

/** @param {string | false | null | undefined} message */
export function problem(message) {
  return message && h('p', { class: 'problem-line', role: 'alert' }, name(sentence(message)));
}

/**
 * Why the latest action of a part of the page has failed.
 * @param {string} part
 */
export function errorOf(part) {
  return problem(errors.get(part));
}

/** @param {...Child} children */
export function soft(...children) {
  return h('p', { class: 'soft' }, ...children);
}

/**
 * @param {string} title
 * @param {...Child} children
 */
export function card(title, ...children) {
  return h('section', { class: 'card', 'aria-label': title }, h('h2', {}, title), ...children);
}

/**
 * A page with one question, like the web app's sign-in.
 * @param {string} title
 * @param {...Child} children
 */
export function gate(title, ...children) {
  const heading = h('h1', { tabindex: '-1' }, title);
  return h(
    'main',
    { class: 'app-gate', 'data-key': title },
    h('div', { class: 'card' }, brand(), heading, ...children),
  );
}
