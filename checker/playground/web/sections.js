// The pieces of which the guides of all modes are made, and the record of what is completed.
import { advance, app, seek, undo } from './app.js';
import { button, content, element, withBallots } from './dom.js';
import { stepName } from './panels.js';

const STORAGE_KEY = 'paxos-playground-done';

/** @type {Set<string>} The marks of this tab, which last even if the browser forbids storage. */
const completedHere = new Set();

/** Returns the fragments of the lessons and challenges that the reader has completed, in any tab. */
export function readCompleted() {
  try {
    return new Set([...localStorage.getItem(STORAGE_KEY)?.split(' ') ?? [], ...completedHere]);
  } catch {
    return completedHere;
  }
}

/**
 * Marks a lesson or challenge as completed, unless a link has brought the moves that complete it.
 * @param {string} fragment
 * @param {(view: View) => boolean} isComplete
 */
export function markCompleted(fragment, isComplete) {
  if (isComplete(app.opened) && app.view.whole.startsWith(app.opened.whole)) return;
  completedHere.add(fragment);
  try {
    localStorage.setItem(STORAGE_KEY, [...readCompleted()].join(' '));
  } catch {
    // The marks then last until the page is closed.
  }
}

/** An edit of the source may have left some bugs out of the page. */
export const playableChallenges = content.challenges.filter(({ id }) => content.bugs?.some(bug => bug.id === id));
export const playableLessons = content.lessons.filter(({ bug }) => !bug || content.bugs?.some(({ id }) => id === bug));

/**
 * @param {string} kicker
 * @param {string} title
 */
export function heading(kicker, title) {
  return element('header', {}, element('p.kicker', {}, kicker), element('h2', {}, title));
}

/**
 * @param {string} tag
 * @param {string} text
 */
export function prose(tag, text) {
  return element(tag, {}, ...withBallots(text.replace(/"([^"]*)"/g, '“$1”').replaceAll('\'', '’')));
}

/**
 * @param {string} label
 * @param {() => unknown} click
 */
export function primary(label, click) {
  return button(label, click, { class: 'primary', 'data-key': 'primary' });
}

/**
 * Returns the main button at the end of a lesson or challenge. After the last comes the sandbox.
 * @param {'lesson' | 'challenge'} kind
 * @param {Lesson | Challenge | undefined} next
 */
export function nextButton(kind, next) {
  const [label, href] = next ? [`Next: ${next.title}`, `#${kind}=${next.id}`] : ['Open the sandbox', '#sandbox'];
  return element('a.button.primary', { href, 'data-key': 'primary' }, label);
}

/** @param {Finding} finding */
export function findingCard({ rule, demands, text, loss, position }) {
  return element('div.finding', { role: 'alert' },
    element('h3', {}, `✗ ${rule} is broken at ${stepName(position)}`),
    element('p.dim', {}, `The rule: ${demands}`),
    element('p', {}, ...withBallots(text)),
    loss !== '' && element('p', {}, element('b', {}, ...withBallots(loss))));
}

/** @param {Script} script */
export function progressBar({ parts }) {
  const { part } = app.view.guide;
  return element('div.progress', { role: 'img', 'aria-label': `${part} of ${parts.length} parts are done` },
    ...parts.map((_, i) => element(i <= part ? 'i.reached' : 'i')));
}

export function backButton() {
  return app.view.position > app.view.start && button('Back', undo, { 'data-key': 'back' });
}

/**
 * Returns the button of the suggested action or, if there is none, the one that leads back.
 * @param {string} name what the script is to the reader
 * @returns {Section[]}
 */
export function actionBar(name) {
  const { label, route } = app.view.guide;
  if (label) {
    return [
      route === 'reordered' &&
        element('p.task', {}, `You have changed the ${name}’s order. It goes on after the moves that you skipped.`),
      element('div.advance', {}, primary(label, advance), backButton()),
    ];
  }
  return [
    element('p.task', {}, `You have left the ${name}. You can play on, or go back.`),
    element('div.advance', {}, primary(`Back to the ${name}`, () => seek(() => app.view.guide.resume))),
  ];
}
