// The latest steps in the diagram of time, which the trace page draws too. A column is one move of
// the reader, with those that the network then made by itself.
import { app, seek } from './app.js';
import { byId, chip } from './dom.js';
import { stepNumber } from './panels.js';

const COLUMN_PIXELS = 48;
const MIN_COLUMNS = 6;

const timeCanvas = /** @type {HTMLCanvasElement} */ (byId('diagram'));
const drawnRun = /** @type {DiagramRun} */ ({});

/** @type {Step[][]} */
let columns = [];

const diagram = newDiagram(timeCanvas, drawnRun, () => {
  const selected = columns.length - 1;
  const failures = [app.view.spec, ...app.view.findings.slice(0, 1)].filter(({ position }) => position > 0);
  return {
    selected, related: [], named: [], hits: [],
    findings: failures.map(({ position }) => ({ at: columnAt(position) })).filter(({ at }) => at >= 0),
  };
}, true);

/** @param {number} position */
function columnAt(position) {
  return columns.findLastIndex(([first]) => first.position <= position);
}

/** Of a lesson's or challenge's setup, only the part from the first call on is worth a look. */
function groupSteps() {
  const { steps, calls, start } = app.view;
  const first = Math.min(start, (calls[0]?.began ?? Infinity) - 1);
  /** @type {Step[][]} */
  const groups = [];
  for (const step of steps.slice(Math.max(0, steps.findLastIndex(({ position }) => position <= first)))) {
    const last = groups.at(-1);
    const isFurtherLoss = step.action === 'Lose' && last?.[0].action === 'Lose';
    if (last && (step.minor || isFurtherLoss)) last.push(step);
    else groups.push([step.position <= first ? { ...step, node: '', message: undefined, vote: '' } : step]);
  }
  return groups;
}

/**
 * @param {number} node
 * @param {number} end the column at the right edge
 */
function bandsOf(node, end) {
  /** @type {Band[]} */
  const bands = [];
  /** @type {Record<string, string>} */
  let was = {};
  columns.forEach((steps, at) => {
    const { down, votes, asks, leads } = steps[steps.length - 1].lanes[node];
    const silent = down || votes ? '' : 'does not vote';
    const is = { down: down ? 'down' : '', silent, asks, leads };
    followLane(bands, was, is, at);
    was = is;
  });
  return bands.map(band => band.to < 0 ? { ...band, to: end } : band);
}

/**
 * Returns a label for each node that votes in a column.
 * @param {Step[]} column
 */
function voteLabels(column) {
  const style = getComputedStyle(timeCanvas);
  return Array.from(Map.groupBy(column.filter(step => step.vote), step => step.node), ([node, [{ vote }, ...more]]) => {
    if (more.length > 0) return { node, text: `${1 + more.length} votes`, fill: style.getPropertyValue('--panel') };
    return { node, text: vote, fill: style.getPropertyValue(`--${chip(vote).classList[1] ?? 'line'}`) };
  });
}

let timeFrame = 0;

/** Drawing measures the page, so it waits for the next frame, when all else has changed. */
export function drawTime() {
  timeFrame ||= requestAnimationFrame(() => {
    timeFrame = 0;
    paintTime();
  });
}

/** On a low screen, a lesson has no room for the diagram below the picture, but some below its tables. */
function placeDiagram() {
  const isLow = app.place.lesson && matchMedia('(min-width: 1081px) and (max-height: 740px)').matches;
  const above = byId(isLow ? 'slot-log' : 'cluster');
  if (above.nextElementSibling !== byId('time')) above.after(byId('time'));
}

function paintTime() {
  placeDiagram();
  const { nodes, messages, calls, start } = app.view;
  columns = groupSteps();
  const row = Object.fromEntries(nodes.map(({ name }, i) => [name, i]));
  const steps = columns.flatMap((column, at) => column.map(step => ({ ...step, at })));
  const end = Math.max(columns.length, MIN_COLUMNS);

  /** @type {(message: Message, at: number, fate: string) => MessageCopy} */
  const copyOf = (message, at, fate) =>
    ({ message: { ...message, sent: columnAt(message.sent), copies: 1 }, end: at, fate: FATES[fate] ?? fate });
  const padded = Array.from({ length: end + 1 }, (_, at) => columns.at(at)?.[0]);

  /** @type {DiagramRun} */
  const run = {
    nodes: Object.keys(row), row, first: 0, decided: [], cuts: [],
    node: padded.map(step => row[step?.node ?? ''] ?? -1),
    action: padded.map(step => step?.action ?? ''),
    number: padded.map(step => step && step.position > start && !app.place.lesson ? stepNumber(step.position) : ''),
    bands: nodes.map((_, i) => bandsOf(i, columns.length - 0.4)),
    copies: [
      ...steps.flatMap(({ message, at, fate, minor }) => message && !minor ? copyOf(message, at, fate) : []),
      ...messages.map(message => copyOf(message, end, 'in flight')),
    ],
    votes: columns.flatMap((column, at) => voteLabels(column).map(label => ({ ...label, at }))),
    calls: calls.filter(({ ended }) => !ended || columnAt(ended) >= 0).map(({ client, input, output, began, ended }) =>
      ({ name: client || 'read', input, output, from: columnAt(began), to: ended ? columnAt(ended) : -1, left: -1 })),
  };
  Object.assign(drawnRun, run);

  diagram.readColours();
  diagram.layOut();
  diagram.show(end - Math.min(end, timeCanvas.clientWidth / COLUMN_PIXELS), end);
}

timeCanvas.addEventListener('click', event => {
  const step = columns[diagram.eventUnder(event)]?.at(-1);
  if (step) void seek(() => step.position);
});
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => app.visit > 0 && drawTime());
