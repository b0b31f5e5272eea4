// Helpers for building the page. All text enters it as text nodes, never as HTML.

/** @typedef {Node | string | false | undefined} Child */
/** @typedef {Record<string, string | boolean | undefined | ((event: Event) => unknown)>} Attributes */

/** @param {string} id */
export function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/** @param {string} id */
export function inputById(id) {
  return /** @type {HTMLInputElement} */ (byId(id));
}

/** @type {Content} */
export const content = JSON.parse(byId('content').textContent ?? '');

/**
 * Makes an element. An attribute whose value is a function is the listener of that event.
 * @param {string} tag the tag and its classes, such as "p.dim"
 * @param {Attributes} attributes
 * @param {...Child} children
 */
export function element(tag, attributes = {}, ...children) {
  const [name, ...classes] = tag.split('.');
  const made = document.createElement(name);
  made.classList.add(...classes.filter(Boolean));
  for (const [key, value] of Object.entries(attributes)) {
    if (typeof value === 'function') made.addEventListener(key, value);
    else if (value !== false && value !== undefined) made.setAttribute(key, value === true ? '' : value);
  }
  made.append(...children.filter(child => child !== false && child !== undefined));
  return made;
}

/**
 * @param {string} label
 * @param {(event: Event) => unknown} click
 * @param {Attributes} attributes
 */
export function button(label, click, attributes = {}) {
  return element('button', { type: 'button', click, ...attributes }, label);
}

/**
 * Replaces the children of a container. Those that have not changed stay in place, so a listener
 * may only depend on what its element shows. If the focused control goes, the focus moves to the
 * one with the same data-key, or else to the first.
 * @param {HTMLElement} container
 * @param {...(HTMLElement | false | undefined)} children
 */
export function fill(container, ...children) {
  const focused = container.contains(document.activeElement) ? document.activeElement : null;
  const kept = new Set(/** @type {unknown[]} */ (children));
  const old = Map.groupBy([...container.children].filter(child => !kept.has(child)), child => child.outerHTML);
  const wanted = children.flatMap(child => child || [])
    .map(child => child.parentNode === container ? child : old.get(child.outerHTML)?.shift() ?? child);
  for (const unused of old.values()) unused.forEach(child => child.remove());
  wanted.forEach((child, i) => {
    if (container.children[i] !== child) container.insertBefore(child, container.children[i] ?? null);
  });

  if (focused instanceof HTMLElement && focused !== document.activeElement) {
    /** @type {HTMLElement[]} */
    const controls = Array.from(container.querySelectorAll('button:enabled, a, select'));
    const same = controls.find(control => focused.dataset.key && control.dataset.key === focused.dataset.key);
    (same ?? controls[0] ?? container).focus({ preventScroll: true });
  }
}

/** @type {WeakMap<Element, string>} The item from which each element of elementsFor was made. */
const madeFrom = new WeakMap();

/**
 * Returns an element for each item, to fill a container with. A move changes few items of a list,
 * so only those that the container lacks are made.
 * @template T
 * @param {HTMLElement} container
 * @param {T[]} items
 * @param {(item: T) => HTMLElement} make its result may depend only on the item
 */
export function elementsFor(container, items, make) {
  const present = Map.groupBy(container.children, child => madeFrom.get(child));
  return items.map(item => {
    const key = JSON.stringify(item);
    const made = /** @type {HTMLElement} */ (present.get(key)?.shift() ?? make(item));
    madeFrom.set(made, key);
    return made;
  });
}

/**
 * Returns the class that has a node's color, which is the same as on the trace page.
 * @param {string} node such as "N2"
 */
export function colorOf(node) {
  return `n${1 + (Number(node.slice(1)) - 1) % 7}`;
}

/** The color of each command, in the order in which the page has first shown them. */
const commandColors = new Map(['add x 1', 'add x 10', 'add x 100'].map((command, i) => [command, i]));

/**
 * Returns a command as a label, which has the same color wherever it appears.
 * @param {string} command
 */
export function chip(command) {
  if (command === 'no-op') return element('span.chip', {}, command);
  if (!commandColors.has(command)) commandColors.set(command, commandColors.size % 6);
  return element(`span.chip.v${commandColors.get(command)}`, {}, command);
}

/**
 * Returns a text in which each ballot has the color of its owner, and each command its own.
 * @param {string} text
 * @returns {Child[]}
 */
export function withBallots(text) {
  return text.split(/(\(\d+,N\d+\)|“(?:add|get|put|deposit|transfer)[^”]*”)/).map((part, i) => {
    if (i % 2 === 0) return part;
    if (part.startsWith('“')) return chip(part.slice(1, -1));
    return element(`span.ballot.${colorOf(part.slice(part.indexOf('N'), -1))}`, {}, part);
  });
}

/**
 * @param {number} count
 * @param {string} noun
 */
export function counted(count, noun) {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

/**
 * Cuts a long text between two characters, and marks the cut.
 * @param {string} text
 * @param {number} length
 */
export function truncate(text, length) {
  const firstCut = text.length > length && new Intl.Segmenter().segment(text).containing(length);
  return firstCut ? `${text.slice(0, firstCut.index)}…` : text;
}

export function animates() {
  return !matchMedia('(prefers-reduced-motion: reduce)').matches;
}

/** @param {string} scenario */
export function downloadRun(scenario) {
  const href = URL.createObjectURL(new Blob([scenario], { type: 'text/plain' }));
  element('a', { href, download: 'run.txt' }).click();
}

/**
 * Shows a notice until the next move. Without a text, it hides the notice.
 * @param {string} text
 * @param {'info' | 'error'} kind
 */
export function notify(text = '', kind = 'info') {
  byId('notice').hidden = !text;
  byId('notice').dataset.kind = kind;
  byId('notice-text').textContent = truncate(text, 400);
}

/** @param {unknown} error */
export function messageOf(error) {
  return error instanceof Error ? error.message : String(error);
}
