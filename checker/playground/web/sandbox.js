// The guide of the sandbox, and that of a failure which another tool has found.
import { app, newCluster, open, positionOf, seek } from './app.js';
import { bugDiff, showCode } from './code.js';
import { button, byId, content, counted, element, elementsFor, withBallots } from './dom.js';
import { findBug } from './link.js';
import { stepName } from './panels.js';
import { findingCard, heading } from './sections.js';

/**
 * Plays the run with another bug. Some moves may not apply then, so an unchanged run is taken as it
 * was opened, and switching back restores them.
 * @param {Bug | undefined} bug
 */
function switchBug(bug) {
  const isUnchanged = app.view.whole === app.opened.whole;
  const at = app.view.position < app.view.end ? String(app.view.position) : undefined;
  return open({ bug, at, run: isUnchanged ? app.place.run : app.view.whole });
}

/** @param {string} chosen the ID of the bug that is on */
function bugChooser(chosen) {
  const valueOf = (/** @type {Event} */ event) => /** @type {HTMLSelectElement} */ (event.target).value;
  const change = (/** @type {Event} */ event) => switchBug(findBug(valueOf(event) || null));
  return element('label.field', {}, 'Switch on a bug. Your moves are replayed with it.',
    element('select', { change, 'data-key': 'bug', id: 'bug' },
      element('option', { value: '' }, 'None: the correct code'),
      ...(content.bugs ?? []).filter(({ id }) => !content.lessons.some(lesson => lesson.bug === id)).map(other =>
        element('option', { value: other.id, selected: other.id === chosen }, `${other.id}: ${other.title}`))));
}

/** @returns {Section[]} */
export function sandboxGuide() {
  const { bug } = app.place;
  const size = app.view.nodes.length;
  const restart = (/** @type {number} */ nodes) => open({ bug: app.place.bug, run: newCluster(nodes) });
  return [
    heading('Sandbox', 'Your own cluster'),
    ...app.view.findings.map(findingCard),
    element('p', {}, 'Press Run and interfere, or make every move yourself.'),
    element('ul.dim', {},
      element('li', {}, 'Click a node to send it a command, crash it, make it lead, or fire a timer.'),
      element('li', {}, 'Click a message to deliver, drop or duplicate it.'),
      element('li', {}, size > 3 ? 'A node’s menu also cuts its links.' : 'Click ✂ to cut a link.')),
    ...elementsFor(byId('guide'), [bug?.id ?? ''], bugChooser),
    bug && element('p', {}, element('b', {}, `With ${bug.id}, `), `${bug.title}.`),
    bug && bugDiff(bug),
    element('div.row', {},
      button('Start over', () => restart(app.view.nodes.length)),
      button(`Use ${size === 5 ? 3 : 5} nodes`, () => restart(size === 5 ? 3 : 5), { 'data-key': 'size' })),
  ];
}

/**
 * @param {Failure} failure
 * @returns {Section[]}
 */
export function failureGuide(failure) {
  const { bug } = app.place;
  const top = [
    heading(failure.name, 'A recorded failure'),
    bug && element('p', {}, element('b', {}, `With the bug ${bug.id}, `), `${bug.title}.`),
  ];
  if (app.view.whole !== app.opened.whole) {
    return [...top, element('p.task', {}, 'You have made another move than the recording. From here, it is your run.'),
      ...app.view.findings.map(findingCard),
      button('Back to the recording', () => open({ ...app.place, at: 'cause' }))];
  }
  return [...top, mismatchCard(failure), element('ol.chain', {}, ...chainOfCauses()),
    failure.unchecked.length > 0 &&
      element('p.dim', {}, `The tool that found this run reports ${failure.unchecked.join(' and ')} as broken.`),
    element('p.dim', {}, 'Go back with Undo or ←, and click a message or a node to try another move.'),
    bug && button('Same moves, without the bug', () => open({ run: app.view.whole })),
    bug && bugDiff(bug)];
}

/** Returns the first wrong step and the broken rules of the recording, each with the way there. */
function chainOfCauses() {
  const { spec, findings } = app.opened;
  /** @type {(title: string, position: number, text: string) => HTMLElement} */
  const stage = (title, position, text) => element('li', { 'aria-current': position === app.view.position && 'step' },
    button(`${title} at ${stepName(position)}`, async () => {
      await seek(() => position);
      showCode(position === positionOf('cause'));
    }, { class: 'link', 'data-key': title }),
    element('p', {}, ...withBallots(text)));
  return [
    spec.state === 'failed' && stage('The code first goes wrong', spec.position, spec.text),
    ...findings.map(({ rule, position, text, loss }) =>
      stage(`${rule} is broken`, position, rule === 'Agreement' ? text : `${loss} ${text}`)),
  ];
}

/**
 * Says so if the moves have not led to the recorded violation.
 * @param {Failure} failure
 */
function mismatchCard({ name, breaks, trace }) {
  const { spec, findings } = app.opened;
  const found = [spec.state === 'failed' && 'Refinement', ...findings.map(({ rule }) => rule)];
  const missing = breaks.filter(rule => !found.includes(rule));
  return (missing.length > 0 || app.skipped > 0) && element('div.finding.mismatch', { role: 'alert' },
    element('h3', {}, 'This is not the recorded run'),
    element('p', {}, app.skipped > 0 && `${counted(app.skipped, 'move')} did not apply. `,
      missing.length > 0 && `The moves do not break ${missing.join(' or ')}. `,
      'Perhaps this page was built from other code than the run.',
      !trace && ' A model may also begin in a state, or keep a fault, that a real cluster does not.'),
    element('p', {}, trace ? `The trace page ${trace} shows the recording; “check page ${name}” writes it.`
      : `“check replay ${name}” runs the recording against the code.`));
}
