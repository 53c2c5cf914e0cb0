/** Builds and updates the page. Strings only ever become text nodes or attributes, never markup. */

/**
 * @typedef {Node | string | false | null | undefined} Child
 * @typedef {(event: Event) => void | Promise<void>} Handler
 * @typedef {Record<string, string | number | boolean | Handler | null | undefined>} Attributes
 */

const EVENTS = /** @type {const} */ (['onclick', 'onchange', 'onsubmit']);
const PROPERTIES = [...EVENTS, 'checked', 'indeterminate'];

/**
 * An element. An empty child keeps its place, so that its siblings keep theirs.
 * @param {string} tag
 * @param {Attributes} attributes
 * @param {...(Child | Child[])} children
 * @returns {Element}
 */
export function h(tag, attributes = {}, ...children) {
  const isDrawing = tag === 'svg' || tag === 'path';
  const element = isDrawing
    ? document.createElementNS('http://www.w3.org/2000/svg', tag)
    : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (PROPERTIES.includes(name)) Object.assign(element, { [name]: value });
    else if (value === true) element.setAttribute(name, '');
    else if (typeof value === 'string' || typeof value === 'number')
      element.setAttribute(name, String(value));
  }
  element.append(...children.flat().map((child) => child || document.createComment('')));
  return element;
}

/**
 * Makes the children of `shown` equal those of `wanted`, keeping the focus and what the user has typed.
 * @param {Element} shown
 * @param {Element} wanted
 */
export function patchChildren(shown, wanted) {
  const children = [...wanted.childNodes];
  const keys = new Set(children.map(keyOf));
  for (const old of [...shown.childNodes]) if (keyOf(old) && !keys.has(keyOf(old))) old.remove();
  children.forEach((child, index) => {
    const old = shown.childNodes[index];
    if (old?.nodeName === child.nodeName && keyOf(old) === keyOf(child)) patch(old, child);
    else if (old === undefined || keyOf(old)) shown.insertBefore(child, old ?? null);
    else old.replaceWith(child);
  });
  while (shown.childNodes.length > children.length) shown.lastChild?.remove();
}

/** @param {Node} node */
export function keyOf(node) {
  return node instanceof HTMLElement ? node.dataset.key : undefined;
}

/**
 * @param {Node} shown
 * @param {Node} wanted
 */
function patch(shown, wanted) {
  if (!(shown instanceof Element && wanted instanceof Element)) {
    if (shown.nodeValue !== wanted.nodeValue) shown.nodeValue = wanted.nodeValue;
    return;
  }
  // The user opens and closes a <details>.
  for (const name of shown.getAttributeNames())
    if (!wanted.hasAttribute(name) && name !== 'open') shown.removeAttribute(name);
  for (const { name, value } of wanted.attributes)
    if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  if (wanted instanceof HTMLElement)
    for (const name of EVENTS) Object.assign(shown, { [name]: wanted[name] });
  if (wanted instanceof HTMLInputElement && wanted.onchange)
    Object.assign(shown, { checked: wanted.checked, indeterminate: wanted.indeterminate });
  patchChildren(shown, wanted);
}

/** Shows a change of any state. */
export function redraw() {
  dispatchEvent(new Event('redraw'));
}
