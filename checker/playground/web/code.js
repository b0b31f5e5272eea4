// The drawer with the Go handler of the current step beside its TLA+ operator, and the diff of a bug.
import { app, currentSteps } from './app.js';
import { button, byId, content, element, fill } from './dom.js';

/** @typedef {{text: string, change?: 'added' | 'removed'}} Line */

// The groups are a comment, a string and a keyword.
const GO_TOKENS = /(\/\/.*)|("[^"]*")|\b(func|if|else|for|range|return|switch|case|default|nil|true|false)\b/;
const TLA_TOKENS = /(\\\*.*)|("[^"]*")|\b(LET|IN|IF|THEN|ELSE|CASE|OTHER|EXCEPT|DOMAIN|CHOOSE|TRUE|FALSE)\b/;

/** The handler that the reader has picked. It stays while later steps have it, too. */
let pickedHandler = '';

/** @param {boolean} visible */
export function showCode(visible) {
  if (!visible && byId('code').contains(document.activeElement)) byId('show-code').focus({ preventScroll: true });
  byId('code').hidden = !visible;
  byId('show-code').ariaExpanded = String(visible);
  drawCode();
}

export function drawCode() {
  if (byId('code').hidden) return;
  const steps = currentSteps().toSorted((a, b) => Number(b.wrong) - Number(a.wrong));
  const names = [...new Set(steps.flatMap(step => step.handlers))].filter(name => content.handlers[name]);
  const name = names.includes(pickedHandler) ? pickedHandler : names.find(hasBug) ?? names[0];
  fill(byId('handlers'), ...names.map(other => button(other, () => {
    pickedHandler = other;
    drawCode();
  }, { 'aria-pressed': String(other === name), 'data-key': other })));

  const handler = content.handlers[name];
  if (!handler) {
    fill(byId('sources'), element('p.dim', {}, 'No handler runs in this step. Deliver a message to see one.'));
    return;
  }
  const { go, tla } = handler;
  fill(byId('sources'),
    sourcePane('Go', go, linesWithBug(go), GO_TOKENS),
    tla ? sourcePane('TLA+', tla, tla.text.split('\n').map(text => ({ text })), TLA_TOKENS)
      : element('p.dim', {}, 'The TLA+ specification has no operator for this handler, which only affects timing.'));

  const change = /** @type {HTMLElement | null} */ (byId('sources').querySelector('ins, del'));
  change?.parentElement?.scrollTo(0, change.offsetTop - 50);
}

/** @param {string} name */
function hasBug(name) {
  const handler = content.handlers[name];
  return handler !== undefined && linesWithBug(handler.go).some(line => line.change);
}

/**
 * Returns the lines of a handler, with the changes of the bug that is on.
 * @param {Excerpt} excerpt
 */
function linesWithBug({ file, text }) {
  /** @type {Line[]} */
  const lines = text.split('\n').map(line => ({ text: line }));
  for (const hunk of app.place.bug?.hunks ?? []) {
    const at = lines.findIndex((_, i) => hunk.old.every((old, j) => lines[i + j]?.text === old));
    if (hunk.file === file && at >= 0) lines.splice(at, hunk.old.length, ...linesOfHunk(hunk));
  }
  return lines;
}

/**
 * @param {Hunk} hunk
 * @returns {Line[]}
 */
function linesOfHunk(hunk) {
  const [before, after] = [hunk.old, hunk.new ?? []];
  const common = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < common && before[head] === after[head]) head++;
  while (head + tail < common && before.at(-1 - tail) === after.at(-1 - tail)) tail++;

  const marked = (/** @type {string[]} */ lines, /** @type {Line['change']} */ change) =>
    lines.map(text => ({ text, change }));
  return [
    ...marked(before.slice(0, head), undefined),
    ...marked(before.slice(head, before.length - tail), 'removed'),
    ...marked(after.slice(head, after.length - tail), 'added'),
    ...marked(before.slice(before.length - tail), undefined),
  ];
}

/**
 * @param {string} language
 * @param {Excerpt} excerpt
 * @param {Line[]} lines
 * @param {RegExp} tokens
 */
function sourcePane(language, { name, file, line }, lines, tokens) {
  return element('figure', {},
    element('figcaption', {}, element('b', {}, `${language}: ${name} `), element('span.dim', {}, `${file}:${line}`)),
    listing(lines, tokens));
}

/**
 * @param {Line[]} lines
 * @param {RegExp} tokens
 */
function listing(lines, tokens) {
  const kinds = ['', 'comment', 'string', 'keyword'];
  return element('pre', { tabindex: '0' }, ...lines.map(({ text, change }) =>
    element(change === 'added' ? 'ins' : change ? 'del' : 'div', {}, ...text.split(tokens).map((part, i) =>
      part && kinds[i % 4] ? element(`span.${kinds[i % 4]}`, {}, part) : part))));
}

/** @type {Map<Bug, HTMLElement>} A diff is made once, so that it stays open from move to move. */
const diffs = new Map();

/** @param {Bug} bug */
export function bugDiff(bug) {
  const diff = diffs.get(bug) ?? element('details.diff', {}, element('summary', {}, 'The bug in the Go code'),
    ...bug.hunks.flatMap(hunk => [element('small.dim', {}, hunk.file), listing(linesOfHunk(hunk), GO_TOKENS)]),
    element('small.dim', {}, `Source: ${bug.source}`));
  diffs.set(bug, diff);
  return diff;
}
