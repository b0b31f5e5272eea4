// The panels around the picture: the last step, the messages, the checks, the clients and the steps.
import { app, currentSteps, move, obstacleOf, seek, suggestedInput } from './app.js';
import { button, byId, chip, colorOf, element, elementsFor, fill, inputById, withBallots } from './dom.js';

const MAX_LISTED_MESSAGES = 60;
const STATE_SIGNS = { passed: '✓', failed: '✗', unknown: '?' };

/**
 * Returns the number of a step. A recording has those of its trace, as on the other pages.
 * @param {number} position
 */
export function stepNumber(position) {
  const events = app.view.whole === app.opened.whole ? app.place.failure?.events : undefined;
  return events?.[position - 1] ?? position - app.view.start;
}

/** @param {number} position */
export function stepName(position) {
  return position > app.view.start ? `step ${stepNumber(position)}` : 'the setup';
}

export function drawPanels() {
  drawStep();
  drawControls();
  drawMessageList();
  drawChecks();
  drawCalls();
  drawClientForm();
  drawLog();
}

function drawStep() {
  const [step, ...following] = currentSteps();
  const { spec, start, position } = app.view;
  const [first, last] = [Math.max(start + 1, step.position), app.running ? step.position : position].map(stepNumber);
  const continued = following.map(({ text, node }) => node === step.node ? text.replace(node, 'It') : text);
  const hasBegun = position > start;
  byId('sentence').ariaLive = app.running ? 'off' : 'polite';
  fill(byId('sentence'), hasBegun
    ? element('span', {}, element('span.number', {}, first < last ? `Steps ${first}–${last} ` : `Step ${last} `),
      ...withBallots([step.text, ...continued].join(' ')))
    : element('span.dim', {}, 'The cluster waits for your first move.'));

  const isWrong = spec.state === 'failed' && spec.position >= step.position;
  const departure = app.place.challenge && app.place.bug
    ? `The bug has struck, ${isWrong ? 'in this step' : `at ${stepName(spec.position)}`}.`
    : isWrong ? '✗ not allowed by the Go specification'
    : `✗ left the Go specification at ${stepName(spec.position)}`;
  fill(byId('verdict'), hasBegun && !app.place.lesson?.bug && element(`span.${spec.state}`, {}, {
    passed: app.place.lesson ? '' : '✓ allowed by the Go specification',
    failed: departure,
    unknown: '',
  }[spec.state]));
}

function drawControls() {
  const { start, position, end } = app.view;
  byId('undo').ariaDisabled = String(position <= start);
  byId('redo').ariaDisabled = String(position >= end);
  byId('run').textContent = app.running ? 'Pause' : 'Run';
  byId('run').dataset.running = String(app.running);
  byId('restore').hidden = app.replaced.length === 0;
  inputById('own').checked = app.view.own;
  byId('busy-clients-label').hidden = Boolean(app.place.challenge ?? app.place.lesson);

  const slider = inputById('position');
  Object.assign(slider, { min: start, max: end, disabled: start === end, ariaValueText: stepName(position) });
  if (document.body.ariaBusy !== 'true') slider.valueAsNumber = position;
}

function drawMessageList() {
  const { messages } = app.view;
  const unlisted = messages.length - MAX_LISTED_MESSAGES;
  byId('settle').ariaDisabled = String(!messages.some(message => !obstacleOf(message).endsWith('down')));
  const listed = messages.slice(0, MAX_LISTED_MESSAGES).map(message => ({ ...message, obstacle: obstacleOf(message) }));
  fill(byId('messages'),
    ...elementsFor(byId('messages'), listed, messageRow),
    messages.length === 0 && element('li.dim', {}, app.guided ? 'None.' : 'None. Click a node to act.'),
    unlisted > 0 && element('li.dim', {}, `And ${unlisted} more.`));
}

/** @param {Message & {obstacle: string}} message */
function messageRow({ id, type, from, to, contents, obstacle }) {
  const action = (/** @type {string} */ verb, /** @type {string} */ label, disabled = false) =>
    button(label, () => move({ op: 'message', verb, id }),
      { 'data-key': verb, 'aria-label': `${label} ${type} from ${from} to ${to}`, disabled });
  return element('li', { 'data-id': String(id) },
    element('span.what', {},
      element(`b.${colorOf(from)}`, {}, type), ` ${from} → ${to}`,
      obstacle !== '' && element('em', {}, ` (${obstacle})`),
      element('small', {}, ...withBallots(contents))),
    element('span.row', {}, action('deliver', 'Deliver', obstacle !== ''), action('drop', 'Drop')));
}

function drawChecks() {
  const { spec, safety, history, start } = app.view;
  const explain = (/** @type {Check['state']} */ state, /** @type {number} */ position) =>
    state === 'failed' && position <= start && app.place.bug
      ? 'That is expected: the bug was already on. Now make it do harm. ' : '';
  /** @type {[string, Check][]} */
  const checks = [['Go specification', spec], ['Safety rules', safety], ['Linearizability', history]];
  fill(byId('checks'), ...checks.map(([name, { state, text, position }]) => element(`li.${state}`, {},
    element('b', {}, `${STATE_SIGNS[state]} ${name}`),
    state === 'failed' && ' at ',
    state === 'failed' && button(stepName(position), () => seek(() => position),
      { class: 'link', 'data-key': `${name} ${position}`, title: 'Go back to that step' }),
    element('small', {}, ...withBallots(explain(state, position) + text)))));
}

function drawCalls() {
  const calls = app.view.calls.toReversed();
  const advice = app.place.lesson ? '' : ' Click a node to retry it.'; // A lesson may need the call unanswered.
  const rows = elementsFor(byId('calls'), calls, ({ client, node, input, output, ended, lost, unexplained }) =>
    element(`li.${unexplained ? 'failed' : ended ? 'answered' : 'waiting'}`, {},
      element('span', {}, element('small', {}, `${client || 'read'} at ${node} `), chip(input)),
      element('b', {}, ended ? ` → ${output}${unexplained ? ' ✗' : ''}` : ` no response${lost ? '' : ' yet'}`),
      lost && element('small', {}, ` ${node} has lost this call.${client ? advice : ''}`)));
  fill(byId('calls'), ...rows, rows.length === 0 && element('li.dim', {}, 'No client has called yet.'));
}

function drawClientForm() {
  inputById('input').placeholder = suggestedInput();
  const chosen = inputById('target').value;
  fill(byId('target'), ...app.view.nodes.map(({ name, role }) =>
    element('option', { value: name }, role === 'down' ? `${name} (down)` : name)));
  if (app.view.nodes.some(({ name }) => name === chosen)) inputById('target').value = chosen;
}

function drawLog() {
  const { steps, start } = app.view;
  const isListed = (/** @type {Step} */ step) => step.position > start && !(step.minor && step.idle);
  const listed = steps.filter(isListed).map(({ position, text, wrong }) =>
    ({ position, text, wrong, start, number: stepNumber(position) }));
  fill(byId('log'), ...elementsFor(byId('log'), listed.reverse(), ({ position, text, wrong, number }) =>
    element(wrong ? 'li.failed' : 'li', {}, element('button', {
      type: 'button', title: 'Go back to this step', disabled: position < start, click: () => seek(() => position),
    }, element('span.number', {}, `${number}${wrong ? ' ✗' : ''} `),
    element('span', {}, ...withBallots(text))))));
}
