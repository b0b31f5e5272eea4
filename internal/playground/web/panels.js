// The panels around the picture: the last step, the votes, the messages, the checks, the clients
// and the log.
import { app, currentStep, move, obstacleOf, seek, shows, suggestedInput } from './app.js';
import { button, byId, colorOf, element, fill, inputById, withBallots } from './dom.js';

const MAX_LISTED_MESSAGES = 60;
const STATE_SIGNS = { passed: '✓', failed: '✗', unknown: '?' };

/** @param {number} position */
export function stepName(position) {
  return position > app.view.base ? `step ${position - app.view.base}` : 'the setup';
}

export function drawPanels() {
  drawStep();
  drawControls();
  drawVotes();
  drawMessageList();
  drawChecks();
  drawTimeline();
  drawClientForm();
  drawLog();
}

function drawStep() {
  const step = currentStep();
  const { spec, base } = app.view;
  const number = step.position - base;
  byId('sentence').ariaLive = app.running ? 'off' : 'polite';
  fill(byId('sentence'), element('span', {},
    number > 0 && element('span.number', {}, `Step ${number} `), ...withBallots(step.text)));

  const isValidated = spec.state === 'passed' || spec.state === 'failed' && step.position < spec.position;
  const hasDeparted = spec.state === 'failed' && step.position > spec.position;
  fill(byId('verdict'),
    number > 0 && isValidated && element('span.passed', {}, '✓ allowed by the specification'),
    step.wrong && element('span.failed', {}, '✗ not allowed by the specification'),
    hasDeparted && element('span.failed', {}, `✗ the code has left the specification at ${stepName(spec.position)}`));
}

function drawControls() {
  const { start, position, end } = app.view;
  byId('undo').ariaDisabled = String(position <= start);
  byId('redo').ariaDisabled = String(position >= end);
  byId('run').textContent = app.running ? 'Pause' : 'Run';
  byId('run').dataset.running = String(app.running);
  byId('busy-clients-label').hidden = Boolean(app.place.challenge);

  const slider = inputById('position');
  Object.assign(slider, { min: start, max: end, disabled: start === end, ariaValueText: stepName(position) });
  if (document.body.ariaBusy !== 'true') slider.valueAsNumber = position;
}

function drawVotes() {
  const { nodes, slots } = app.view;
  const nodeRows = nodes.map(({ name }, i) => element('tr', {},
    element(`th.${colorOf(name)}`, { scope: 'row' }, name), ...slots.map(slot => voteCell(slot.votes[i]))));
  fill(byId('votes'), element('table', {},
    element('tr', {}, element('th', { scope: 'row' }, 'Slot'),
      ...slots.map(slot => element('th', { scope: 'col' }, String(slot.number)))),
    ...nodeRows,
    element('tr.outcome', {}, element('th', { scope: 'row' }, 'Chosen'), ...slots.map(chosenCell))));
}

/** @param {Vote} vote */
function voteCell({ value, ballot, chosen, executed }) {
  const note = !ballot ? ['learned'] : shows('ballots') ? withBallots(ballot) : ['voted'];
  const kind = !value ? 'empty' : chosen ? 'chosen' : 'open';
  return element(`td.${kind}`, { title: value },
    value !== '' && element('b', {}, value),
    element('small', {}, ...(value ? note : []), executed && element('span.done', { title: 'executed' }, ' ✓')));
}

/** @param {Slot} slot */
function chosenCell({ chosen }) {
  const kind = ['empty', 'chosen'][chosen.length] ?? 'conflict';
  return element(`td.${kind}`, {}, ...chosen.map(value => element('b', { title: value }, value)),
    chosen.length > 1 && element('small', {}, '✗ both!'));
}

function drawMessageList() {
  const { messages } = app.view;
  const unlisted = messages.length - MAX_LISTED_MESSAGES;
  byId('settle').ariaDisabled = String(!messages.some(message => !obstacleOf(message).endsWith('down')));
  fill(byId('messages'),
    ...messages.slice(0, MAX_LISTED_MESSAGES).map(messageRow),
    messages.length === 0 && element('li.dim', {}, app.guided ? 'None.' : 'None. Click a node to act.'),
    unlisted > 0 && element('li.dim', {}, `And ${unlisted} more.`));
}

/** @param {Message} message */
function messageRow(message) {
  const { id, type, from, to, contents } = message;
  const obstacle = obstacleOf(message);
  const action = (/** @type {string} */ verb, /** @type {string} */ label, disabled = false) =>
    button(label, () => move({ op: 'message', verb, id }),
      { 'data-key': verb, 'aria-label': `${label} ${type} from ${from} to ${to}`, disabled });
  return element('li', { 'data-id': String(id) },
    element('span.what', {},
      element(`b.${colorOf(from)}`, {}, type), ` ${from} → ${to}`,
      obstacle !== '' && element('em', {}, ` (${obstacle})`),
      element('small', {}, ...withBallots(contents))),
    shows('all') && element('span.row', {}, action('deliver', 'Deliver', obstacle !== ''), action('drop', 'Drop')));
}

function drawChecks() {
  const { spec, safety, history, base } = app.view;
  const explain = (/** @type {Check['state']} */ state, /** @type {number} */ position) =>
    state === 'failed' && position <= base && app.place.bug
      ? 'That is expected: the bug was already on. Now make it do harm. ' : '';
  /** @type {[string, Check][]} */
  const checks = [['TLA+ validator', spec], ['Safety rules', safety], ['Porcupine', history]];
  fill(byId('checks'), ...checks.map(([name, { state, text, position }]) => element(`li.${state}`, {},
    element('b', {}, `${STATE_SIGNS[state]} ${name}`),
    state === 'failed' && ' at ',
    state === 'failed' && button(stepName(position), () => seek(() => position),
      { class: 'link', 'data-key': `${name} ${position}`, title: 'Go back to that step' }),
    element('small', {}, ...withBallots(explain(state, position) + text)))));
}

/** Draws each call as a bar from its beginning to its response. Time is the order of these events. */
function drawTimeline() {
  const { calls } = app.view;
  const times = calls.flatMap(call => call.ended ? [call.began, call.ended] : [call.began]).sort((a, b) => a - b);
  const columnOf = (/** @type {number} */ time) => time ? times.indexOf(time) + 1 : times.length + 1;

  /** @type {number[]} The last column that is taken in each row. */
  const rows = [];
  const bars = calls.map(call => {
    const [first, last] = [columnOf(call.began), columnOf(call.ended)];
    const free = rows.findIndex(taken => taken < first);
    const row = free < 0 ? rows.length : free;
    rows[row] = last;

    const kind = call.unexplained ? 'failed' : call.ended ? 'answered' : 'waiting';
    return element(`li.${kind}`, { style: `grid-area: ${row + 1} / ${first} / auto / ${last + 1}` },
      element('span', {}, element('small', {}, `${call.client || 'read'} at ${call.node} `), call.input),
      element('b', {}, call.ended ? ` → ${call.output}${call.unexplained ? ' ✗' : ''}` : ' waiting…'));
  });
  fill(byId('timeline'),
    bars.length ? element('ol', {}, ...bars) : element('p.dim', {}, 'No client has called yet.'));
}

function drawClientForm() {
  inputById('input').placeholder = suggestedInput();
  fill(byId('target'), ...app.view.nodes.map(({ name }) => element('option', {}, name)));
}

function drawLog() {
  const { steps, base, start } = app.view;
  fill(byId('log'), ...steps.filter(step => step.position > base).reverse().map(({ position, text, wrong }) =>
    element(wrong ? 'li.failed' : 'li', {}, element('button', {
      type: 'button', title: 'Go back to this step', disabled: position < start, click: () => seek(() => position),
    }, element('span.number', {}, `${position - base}${wrong ? ' ✗' : ''} `),
    element('span', {}, ...withBallots(text))))));
}
