// The column that says what to do: in a lesson, in a challenge, or in the sandbox.
import { advance, app, followsScript, newCluster, nextAction, open, seek, undo } from './app.js';
import { bugDiff } from './code.js';
import { button, byId, content, counted, element, fill, withBallots } from './dom.js';
import { findBug } from './link.js';
import { stepName } from './panels.js';

/** @typedef {HTMLElement | false | undefined} Section */

const STORAGE_KEY = 'paxos-playground-done';

/** The fragments of the lessons and challenges that the reader has completed. */
const completed = new Set(readCompleted());

function readCompleted() {
  try {
    return localStorage.getItem(STORAGE_KEY)?.split(' ') ?? [];
  } catch {
    return []; // the browser forbids storage
  }
}

/** @param {string} fragment */
function markCompleted(fragment) {
  completed.add(fragment);
  try {
    localStorage.setItem(STORAGE_KEY, [...completed].join(' '));
  } catch {
    // The marks then last until the page is closed.
  }
}

/** An edit of the source may have left some bugs out of the page. */
const playableChallenges = content.challenges.filter(({ id }) => content.bugs?.some(bug => bug.id === id));

export function drawGuide() {
  const { lesson, challenge, bug } = app.place;
  let sections;
  if (lesson) sections = lessonGuide(lesson);
  else if (challenge) sections = bug ? challengeGuide(challenge, bug) : comparisonGuide(challenge);
  else sections = sandboxGuide();
  fill(byId('guide'), ...sections);
  drawCatalog();
}

function drawCatalog() {
  const { lesson, challenge } = app.place;
  /** @type {(href: string, title: string, isCurrent: boolean, note?: string) => HTMLElement} */
  const entry = (href, title, isCurrent, note = '') =>
    element('li', {}, element('a', { href, 'aria-current': isCurrent && 'page', 'data-key': href },
      element('span', {}, title), element('small', {}, completed.has(href) ? '✓ done' : note)));
  const entries = lesson
    ? content.lessons.map(other => entry(`#lesson=${other.id}`, other.title, other === lesson))
    : playableChallenges.map(other => entry(`#challenge=${other.id}`, other.title, other === challenge, other.level));
  byId('catalog').hidden = !lesson && !challenge;
  byId('catalog-title').textContent = lesson ? 'Lessons' : 'Challenges';
  fill(byId('catalog-list'), ...entries);

  byId('tab-lessons').ariaCurrent = lesson ? 'page' : null;
  byId('tab-challenges').ariaCurrent = challenge ? 'page' : null;
  byId('tab-challenges').hidden = playableChallenges.length === 0;
  byId('tab-challenges').setAttribute('href', `#challenge=${playableChallenges[0]?.id}`);
  byId('tab-sandbox').ariaCurrent = lesson || challenge ? null : 'page';
}

/**
 * @param {string} kicker
 * @param {string} title
 */
function heading(kicker, title) {
  return element('header', {}, element('p.kicker', {}, kicker), element('h2', {}, title));
}

/**
 * @param {string} tag
 * @param {string} text
 */
function prose(tag, text) {
  return element(tag, {}, ...withBallots(text.replace(/"([^"]*)"/g, '“$1”').replaceAll('\'', '’')));
}

/**
 * @param {string} label
 * @param {() => unknown} click
 */
function primary(label, click) {
  return button(label, click, { class: 'primary', 'data-key': 'primary' });
}

/**
 * Returns the main button at the end of a lesson or challenge. After the last comes the sandbox.
 * @param {'lesson' | 'challenge'} kind
 * @param {Lesson | Challenge | undefined} next
 */
function nextButton(kind, next) {
  const [label, href] = next ? [`Next: ${next.title}`, `#${kind}=${next.id}`] : ['Open the sandbox', '#sandbox'];
  return element('a.button.primary', { href, 'data-key': 'primary' }, label);
}

/** @param {Finding} finding */
function findingCard({ rule, demands, text, loss, position }) {
  return element('div.finding', { role: 'alert' },
    element('h3', {}, `✗ ${rule} is broken at ${stepName(position)}`),
    element('p.dim', {}, `The rule: ${demands}`),
    element('p', {}, ...withBallots(text)),
    loss !== '' && element('p', {}, element('b', {}, loss)));
}

/**
 * Returns the prose and the buttons of the script's current part, or nothing at its end.
 * @param {Script} script
 * @param {string} name what the script is to the reader
 * @returns {Section[] | undefined}
 */
function walkThrough({ parts }, name) {
  if (!followsScript()) {
    return [
      element('p.part', {}, `You have left the ${name}. Explore as you like, and come back when you are ready.`),
      element('div.advance', {}, primary(`Back to the ${name}`, () => seek(() => app.view.followed))),
    ];
  }
  const action = nextAction();
  if (!action) return undefined;

  const index = parts.findIndex(part => part.actions.includes(action));
  const isFirst = app.view.position <= app.view.start;
  return [
    element('div.progress', { role: 'img', 'aria-label': `Part ${index + 1} of ${parts.length}` },
      ...parts.map((_, i) => element(i <= index ? 'i.reached' : 'i'))),
    prose('p.part', parts[index].prose),
    element('div.advance', {},
      primary(action.label, advance),
      !isFirst && button('Back', undo, { 'data-key': 'back' })),
  ];
}

/**
 * @param {Lesson} lesson
 * @returns {Section[]}
 */
function lessonGuide(lesson) {
  const script = /** @type {Script} */ (app.script);
  const index = content.lessons.indexOf(lesson);
  const hasBegun = app.view.position > app.view.start;
  return [
    heading(`Lesson ${index + 1} of ${content.lessons.length}`, lesson.title),
    prose(hasBegun ? 'p.intro.read' : 'p.intro', script.intro),
    script.skipped > 0 && element('p.finding', {}, 'The code has been edited, and no longer does what this lesson ' +
      `says: ${counted(script.skipped, 'line')} of its scenario failed.`),
    ...app.view.findings.map(findingCard),
    ...walkThrough(script, 'lesson') ?? lessonEnd(lesson, script, content.lessons[index + 1]),
    index === 0 && !hasBegun && element('p.dim', {}, 'These nodes run the real Go code of a Paxos implementation. ' +
      'Press the button, or click what has a dotted outline in the picture.'),
  ];
}

/**
 * @param {Lesson} lesson
 * @param {Script} script
 * @param {Lesson | undefined} next
 * @returns {Section[]}
 */
function lessonEnd(lesson, script, next) {
  markCompleted(`#lesson=${lesson.id}`);
  const challenge = playableChallenges.find(({ id }) => id === lesson.challenge);
  return [
    element('div.success', {}, element('h3', {}, '✓ Lesson complete'), prose('p', script.outro)),
    element('div.advance', {}, nextButton('lesson', next), button('Back', undo, { 'data-key': 'back' })),
    challenge && element('a.button', { href: `#challenge=${challenge.id}` }, `Challenge: ${challenge.title}`),
  ];
}

/**
 * @param {Challenge} challenge
 * @param {Bug} bug
 * @returns {Section[]}
 */
function challengeGuide(challenge, bug) {
  const script = /** @type {Script} */ (app.script);
  const { findings } = app.view;
  const goal = findings.find(finding => finding.rule === challenge.goal);
  const [, flaw = '', task = script.intro] = /^(.*\.) ([^.]*\.)$/.exec(script.intro) ?? [];
  const top = [
    heading(`Challenge · ${challenge.level} · bug ${bug.id}`, challenge.title),
    prose('p', flaw),
    !goal && element('p.task', {}, element('b', {}, 'Your goal: '), task),
  ];
  if (goal) return [...top, ...challengeEnd(challenge, goal), bugDiff(bug)];

  const solution = app.guided && walkThrough(script, 'solution');
  if (!solution) return [...top, ...hints(script), bugDiff(bug)];
  return [...top, ...solution, button('Hide the solution, and go on by myself', hideSolution), bugDiff(bug)];
}

function hideSolution() {
  app.guided = false;
  app.draw();
}

/**
 * @param {Script} script
 * @returns {Section[]}
 */
function hints({ parts }) {
  const showHint = () => {
    app.hints++;
    app.draw();
  };
  const showSolution = () => {
    app.guided = true;
    return seek(() => 0);
  };
  return [
    app.hints === 0 && element('p.dim', {},
      'You are the network. Click a node to send it a command, crash it or make it lead. ' +
      'Messages wait until you deliver them, in any order, or drop them.'),
    app.hints > 0 && element('ol.hints', {}, ...parts.slice(0, app.hints).map(part => prose('li', part.prose))),
    element('div.row', {},
      app.hints < parts.length && button(`Hint ${app.hints + 1} of ${parts.length}`, showHint, { 'data-key': 'hint' }),
      button('Show the solution', showSolution),
      button('Start over', () => seek(() => 0))),
  ];
}

/**
 * @param {Challenge} challenge
 * @param {Finding} goal
 * @returns {Section[]}
 */
function challengeEnd(challenge, goal) {
  if (!app.guided) markCompleted(`#challenge=${challenge.id}`);
  return [
    element('div.success', {}, element('h3', {}, app.guided ? '✓ That breaks it' : '✓ You broke it')),
    findingCard(goal),
    element('div.advance', {},
      primary('Same moves, without the bug', () => open({ challenge, run: app.view.run }))),
  ];
}

/**
 * The reader's moves on the code without the bug.
 * @param {Challenge} challenge
 * @returns {Section[]}
 */
function comparisonGuide(challenge) {
  const { findings, spec, history } = app.view;
  const next = playableChallenges[playableChallenges.indexOf(challenge) + 1];
  const holds = findings.length === 0 && spec.state === 'passed' && history.state === 'passed';
  const skipped = app.skipped > 0
    ? ` Of your moves, ${app.skipped} had nothing to act on, because the correct nodes responded differently.` : '';
  return [
    heading('Challenge · the bug is off', challenge.title),
    holds && element('div.success', {}, element('h3', {}, '✓ The correct code holds'),
      element('p', {}, `The same moves break no rule.${skipped}`)),
    ...findings.map(findingCard),
    element('p.dim', {}, 'Undo steps to see where the run differs, or go on and try to break the correct code.'),
    element('div.advance', {}, nextButton('challenge', next)),
    button('Switch the bug on again', () => open({ challenge, bug: findBug(challenge.id), run: app.place.run })),
  ];
}

/** @returns {Section[]} */
function sandboxGuide() {
  const { bug } = app.place;
  const size = app.view.nodes.length;
  const valueOf = (/** @type {Event} */ event) => /** @type {HTMLSelectElement} */ (event.target).value;
  const restart = (/** @type {number} */ nodes) => open({ bug: app.place.bug, run: newCluster(nodes) });
  const switchBug = (/** @type {Event} */ event) => open({ bug: findBug(valueOf(event) || null), run: app.view.run });
  return [
    heading('Sandbox', 'Your own cluster'),
    ...app.view.findings.map(findingCard),
    element('p', {}, 'Press Run and interfere, or make every move yourself.'),
    element('ul.dim', {},
      element('li', {}, 'Click a node to send it a command, crash it, make it lead, or fire a timer.'),
      element('li', {}, 'Click a message to deliver, drop or duplicate it.'),
      element('li', {}, 'Click ✂ to cut a link.')),
    element('label.field', {}, 'Switch on a bug. Your moves are replayed with it.',
      element('select', { change: switchBug, 'data-key': 'bug', id: 'bug' },
        element('option', { value: '' }, 'None: the correct code'),
        ...(content.bugs ?? []).map(other =>
          element('option', { value: other.id, selected: other === bug }, `${other.id}: ${other.title}`)))),
    bug && element('p', {}, element('b', {}, `With ${bug.id}, `), `${bug.title}.`),
    bug && bugDiff(bug),
    element('div.row', {},
      button('Start over', () => restart(app.view.nodes.length)),
      button(`Use ${size === 5 ? 3 : 5} nodes`, () => restart(size === 5 ? 3 : 5), { 'data-key': 'size' })),
  ];
}
