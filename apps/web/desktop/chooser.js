/** A tree of the server's folders, in which those to leave out are unticked. */
/** @import { ListedDir } from './types' */
import { ask, messageOf } from './daemon.js';
import { h, redraw } from './dom.js';
import { button, icon, name, problem, soft } from './parts.js';
import { counted, size } from './words.js';

export class Chooser {
  /** @type {Map<string, { dirs?: ListedDir[], more?: number, error?: string }>} */
  #listings = new Map();
  /** @type {Set<string>} */
  #opened = new Set();
  #dir;
  #top;
  #firstLoad;

  /**
   * Shows what is below a synced folder `dir`, or else below the path `top`.
   * @param {{ dir?: string, top?: string, excluded?: string[] }} place
   */
  constructor({ dir, top = '', excluded = [] }) {
    this.#dir = dir;
    this.#top = top;
    this.excluded = new Set(excluded);
    this.#firstLoad = this.#load('');
  }

  /** Whether the top level could be loaded. */
  async isListed() {
    await this.#firstLoad;
    return this.#listings.get('')?.dirs !== undefined;
  }

  view() {
    return h(
      'div',
      { class: 'chooser', role: 'group', 'aria-label': 'Folders to sync' },
      this.#level('', false),
    );
  }

  /** @param {string} path */
  async #load(path) {
    const request = ask('list', { dir: this.#dir, path: `${this.#top}/${path}` });
    this.#listings.set(
      path,
      await request.catch((/** @type {unknown} */ error) => ({ error: messageOf(error) })),
    );
    redraw();
  }

  /**
   * @param {string} path
   * @param {boolean} isLeftOut
   * @returns {Element}
   */
  #level(path, isLeftOut) {
    const { dirs, more = 0, error } = this.#listings.get(path) ?? {};
    if (error)
      return h(
        'div',
        { class: 'stack' },
        problem(error),
        button('Try again', () => this.#load(path)),
      );
    if (dirs === undefined) return soft('Loading…');
    if (dirs.length === 0) return soft(path === '' ? 'There are no folders yet.' : 'No folders inside.');
    return h(
      'ul',
      {},
      dirs.map((dir) => this.#row(path === '' ? dir.name : `${path}/${dir.name}`, dir, isLeftOut)),
      more > 0 && h('li', {}, soft(`And ${counted(more, 'more folder')}, which this list cannot show.`)),
    );
  }

  /**
   * @param {string} path
   * @param {ListedDir} dir
   * @param {boolean} isInLeftOut
   */
  #row(path, dir, isInLeftOut) {
    const [isOpen, checked] = [this.#opened.has(path), !isInLeftOut && !this.excluded.has(path)];
    /** @param {Set<string>} set */
    const toggle = (set) => {
      if (!set.delete(path)) set.add(path);
      redraw();
    };
    const open = () => {
      if (!isOpen) void this.#load(path);
      toggle(this.#opened);
    };
    const opener = { type: 'button', class: 'icon-button', onclick: open, 'aria-expanded': String(isOpen) };
    const box = h('input', {
      type: 'checkbox',
      checked,
      indeterminate: checked && [...this.excluded].some((other) => other.startsWith(`${path}/`)),
      disabled: isInLeftOut,
      onchange: () => toggle(this.excluded),
    });
    return h(
      'li',
      { 'data-key': path },
      h(
        'div',
        { class: 'chooser-row' },
        h('button', { ...opener, 'aria-label': `Folders in ${dir.name}` }, icon('open')),
        h('label', { class: 'check' }, box, icon('folder'), name(dir.name)),
        h('span', { class: 'soft' }, dir.size !== null && size(dir.size)),
      ),
      isOpen && this.#level(path, !checked),
    );
  }
}
