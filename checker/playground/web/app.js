// The state of the page, and all that changes it. Changes wait for each other, and each ends by
// drawing the page.
import { animates, counted, messageOf, notify } from './dom.js';
import { Engine } from './engine.js';

export const app = {
  /** @type {Place} The run of the place is the one with which it was opened. */
  place: {},
  view: /** @type {View} */ ({}),
  /** The view at the end of the place's run. */
  opened: /** @type {View} */ ({}),
  /** @type {Comparison | undefined} What the correct code makes of a run that meets a challenge's goal. */
  comparison: undefined,
  /** @type {Win | undefined} It lasts while the reader looks at earlier steps, and ends with another move. */
  win: undefined,
  /** @type {Map<number, Choice>} The reader's predictions, by the lesson's part. */
  answers: new Map(),
  /** @type {Place[]} The runs that others have replaced, the latest last. */
  replaced: [],
  /** @type {Script | undefined} */
  script: undefined,
  /** The number of commands of the place's run that did not apply. */
  skipped: 0,
  /** The number of hints that the reader has asked for. */
  hints: 0,
  /** The page leads through the script: in a lesson, or in the solution of a challenge. */
  guided: false,
  /** The cluster runs by itself. */
  running: false,
  /** Counts the places that were opened. */
  visit: 0,
  draw: () => {},
};

/** @type {Engine | undefined} */
let engine;
let queue = Promise.resolve(true);
let pendingTasks = 0;

/**
 * Runs a task after all earlier ones, and reports whether it succeeded. A failure becomes a notice.
 * @param {() => Promise<unknown>} task
 * @param {string} failure the beginning of that notice
 */
function enqueue(task, failure) {
  document.body.ariaBusy = String(++pendingTasks > 0);
  queue = queue.then(task).then(compareWithCorrectCode).then(() => true, error => {
    app.running = false;
    notify(`${failure}: ${messageOf(error)}.`, 'error');
    return false;
  }).then(succeeded => {
    document.body.ariaBusy = String(--pendingTasks > 0);
    if (engine) app.draw();
    return succeeded;
  });
  return queue;
}

/**
 * @param {number} nodes
 * @returns {string} the moves that set up a sandbox
 */
export function newCluster(nodes) {
  return `cluster ${nodes} alpha=4\nbootstrap clean`;
}

/**
 * @param {Place} place
 * @returns {EngineRequest}
 */
function openRequest({ lesson, challenge, run, failure }) {
  const script = lesson?.scenario ?? challenge?.scenario;
  const goal = challenge?.goal ?? failure?.breaks.find(rule => rule === 'Progress');
  return { op: 'open', script, run: run ?? (script ? '' : newCluster(3)), goal };
}

/** @type {Engine | undefined} */
let correctEngine;

/** @type {View | undefined} The view that app.comparison is about. */
let comparedView;

/** A challenge is won only if the correct code survives the same moves. */
async function compareWithCorrectCode() {
  const { place: { challenge, bug }, view } = app;
  if (view === comparedView) return;
  [comparedView, app.comparison] = [view, undefined];
  if (app.win && !(view.position < app.win.position && `${view.whole}\n`.startsWith(`${app.win.run}\n`))) {
    app.win = undefined;
  }
  const goal = view.findings.find(({ rule }) => rule === challenge?.goal);
  if (!bug || !goal || app.win) return;

  const { effects } = await ask({ op: 'outline' });
  if (!correctEngine || correctEngine.stopped) correctEngine = new Engine(undefined);
  app.comparison = (await correctEngine.ask({ op: 'compare', effects, position: view.position })).comparison;
  if (app.comparison?.survives) app.win = { run: view.run, position: view.position, goal, comparison: app.comparison };
}

/** Returns the place that opens the run as it is now, with the moves that were undone. */
export function currentPlace() {
  const { place, view, opened } = app;
  const at = view.position < view.end ? String(view.position) : undefined;
  const isChanged = view.whole !== opened.whole;
  const current = isChanged ? { ...place, run: view.whole, failure: undefined, comparison: undefined } : place;
  const usualOwn = opened.own && !current.failure;
  return { ...current, at, own: view.own === usualOwn ? undefined : view.own };
}

const MAX_REPLACED_RUNS = 50;

/** Keeps the run, which is about to be replaced. */
function keepRun() {
  if (app.view.end > app.view.start) app.replaced = [...app.replaced, currentPlace()].slice(-MAX_REPLACED_RUNS);
}

/** Goes back to the run that was replaced last. The current one becomes the oldest, so none is lost. */
export async function restoreRun() {
  const place = app.replaced.at(-1);
  if (!place || !await open(place)) return;
  const at = app.replaced.indexOf(place);
  app.replaced = [...app.replaced.slice(at + 1), ...app.replaced.slice(0, at)];
  app.draw();
}

/** Begins the lesson or challenge again. */
export function restart() {
  const { lesson, challenge, bug } = app.place;
  return open({ lesson, challenge, bug });
}

/** @param {string | undefined} at a number of moves, "cause" or "response"; otherwise the end of the run */
export function positionOf(at) {
  const { spec, history, end } = app.opened;
  const position = at === 'cause' ? spec.position : at === 'response' ? history.position : Number(at);
  return Number.isSafeInteger(position) && position > 0 ? position : end;
}

/**
 * Goes to a place. After a failure, the page stays where it was.
 * @param {Place | Promise<Place>} destination
 * @param {string} failure
 */
export function open(destination, failure = 'That cannot be opened') {
  interrupt();
  Promise.resolve(destination).catch(() => {}); // the task reports it, when its turn comes
  return enqueue(async () => {
    const place = await destination;
    const next = engine && !engine.stopped && engine.bug === place.bug ? engine : new Engine(place.bug);
    const { error, view, script, skipped = 0 } = await next.ask(openRequest(place));
    if (error || !view) {
      if (next !== engine) next.stop();
      throw new Error(error);
    }

    if (next !== engine) engine?.stop();
    engine = next;
    gesture = undefined;
    keepRun();
    Object.assign(app, {
      place, view, script, skipped, opened: view,
      win: undefined, hints: 0, answers: new Map(), guided: Boolean(place.lesson), visit: app.visit + 1,
    });
    if (place.failure) await ask({ op: 'own', own: false }); // a recording has its own order for these
    if (place.own !== undefined) await ask({ op: 'own', own: place.own });
    if (place.at) await ask({ op: 'seek', position: positionOf(place.at) });
    const guideTells = place.failure || place.challenge && !place.bug;
    notify(skipped && !guideTells ? `Skipped ${counted(skipped, 'command')} that did not apply to this run.` : '');
  }, failure);
}

/**
 * Sends a request from within a task. If the last one stopped the engine, a new one first replays
 * the run.
 * @param {EngineRequest} request
 */
async function ask(request) {
  if (!engine || engine.stopped) {
    engine = new Engine(app.place.bug);
    await engine.ask(openRequest({ ...app.place, run: app.view.run }));
    await engine.ask({ op: 'own', own: app.view.own });
  }
  const response = await engine.ask(request);
  if (response.view && !response.view.whole.startsWith(app.view.whole)) keepRun();
  app.view = response.view ?? app.view;
  if (response.error) throw new Error(response.error);
  return response;
}

/** @type {{from: number, to: number} | undefined} The moves of the last click, which are undone together. */
let gesture;

/**
 * Makes a move, or several.
 * @param {EngineRequest | (() => EngineRequest)} request a function if it depends on the moves before it
 */
export function move(request) {
  hurried = true;
  return enqueue(async () => {
    const from = app.view.position;
    await ask(typeof request === 'function' ? request() : request);
    gesture = { from, to: app.view.position };
    notify();
  }, 'That move is not possible');
}

/** @param {string} line a command of the scenario language */
export function command(line) {
  return move({ op: 'command', line });
}

/** The input that the page suggests for the next command. Sums of these show which were executed. */
export function suggestedInput() {
  const count = app.view.commands;
  if (app.view.machine === 'bank') return `transfer alice bob ${1 + count}`;
  if (app.view.machine === 'kv') return `put x ${1 + count}`;
  return `add x ${10 ** (count % 3) * (1 + Math.floor(count / 3) % 9)}`;
}

export function suggestedQuery() {
  return app.view.machine === 'bank' ? 'get-balance alice' : 'get x';
}

/**
 * @param {string} node
 * @param {string} input
 */
export function sendCommand(node, input) {
  return move(() => ({ op: 'command', line: `invoke ${node} ${app.view.nextRequest} ${JSON.stringify(input)}` }));
}

/** @param {() => number} position the number of moves to keep, once earlier tasks are done */
export function seek(position) {
  interrupt();
  return enqueue(async () => {
    await ask({ op: 'seek', position: position() });
    notify();
  }, 'That step cannot be reached');
}

export function undo() {
  return seek(() => {
    const { position, previous, steps } = app.view;
    if (gesture?.to === position) return Math.min(gesture.from, previous);
    const last = steps[steps.length - 1];
    return last.idle && !last.message ? steps.at(-2)?.position ?? 0 : previous;
  });
}

export function redo() {
  interrupt();
  return enqueue(() => ask(gesture?.from === app.view.position && gesture.to > gesture.from
    ? { op: 'seek', position: gesture.to } : { op: 'redo' }), 'That step cannot be reached');
}

/** Returns the run with its undone moves as a scenario, or nothing after a failure. */
export async function saveScenario() {
  let text = '';
  await enqueue(async () => {
    text = (await ask({ op: 'save', bug: app.place.bug?.id })).scenario ?? '';
  }, 'The run cannot be saved');
  return text;
}

/** Reports whether the lesson waits for a prediction. */
export function openQuestion() {
  const { part, route } = app.view.guide;
  return route === 'on-path' && Boolean(app.script?.parts[part]?.question) && !app.answers.has(part);
}

/** Returns the action that the page suggests, if it leads the reader. */
export function nextAction() {
  return app.guided && app.view.guide.label && !openQuestion() ? app.view.guide : undefined;
}

/** The reader has asked for something else, so an action ends without pauses. */
let hurried = false;

function interrupt() {
  hurried = true;
  app.running = false;
}

/** Plays the next action, with a pause after each move for the reader to follow. */
export function advance() {
  interrupt();
  return enqueue(async () => {
    hurried = pendingTasks > 1;
    const [action, from] = [nextAction(), app.view.position];
    for (let moves = 1; action && (await ask({ op: 'follow' })).more; moves++) {
      if (hurried || !animates()) continue;
      app.draw();
      await new Promise(resolve => setTimeout(resolve, moves > 3 ? 450 : 900));
    }
    gesture = { from, to: app.view.position };
    notify();
  }, 'The next step is not possible');
}

/**
 * Reports whether the page shows a part. A lesson hides those that it does not need.
 * @param {string} part one that a lesson can list, or "all" for those that no lesson needs
 */
export function shows(part) {
  return !app.place.lesson || app.view.guide.route === 'foreign' || (app.place.lesson.shows ?? []).includes(part);
}

/**
 * Returns the steps that the page explains: the reader's last move, and what the network then did by
 * itself. While the cluster runs, that skips idle timers.
 */
export function currentSteps() {
  const { steps } = app.view;
  const first = steps.findLastIndex(step => !step.minor && !(app.running && step.idle));
  return steps.slice(first).filter((step, i) => i === 0 || !step.idle && step.fate === 'arrived');
}

/**
 * @param {string} a
 * @param {string} b
 */
export function isCut(a, b) {
  return app.view.cuts.some(link => a !== b && link.includes(a) && link.includes(b));
}

/**
 * Returns why a message would not arrive, if so.
 * @param {Message} message
 */
export function obstacleOf({ from, to }) {
  if (isCut(from, to)) return 'the link is cut';
  return app.view.nodes.some(node => node.name === to && node.role === 'down') ? `${to} is down` : '';
}

/**
 * Returns the messages in flight, by keys that also tell the copies of a message apart.
 * @returns {Map<string, Message>}
 */
export function keyedMessages() {
  const keyed = new Map();
  for (const message of app.view.messages) {
    let copy = 0;
    while (keyed.has(`${message.id}.${copy}`)) copy++;
    keyed.set(`${message.id}.${copy}`, message);
  }
  return keyed;
}
