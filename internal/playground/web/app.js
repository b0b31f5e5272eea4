// The state of the page, and all that changes it. Changes wait for each other, and each ends by
// drawing the page.
import { animates, counted, messageOf, notify } from './dom.js';
import { Engine } from './engine.js';

export const app = {
  /** @type {Place} The run of the place is the one with which it was opened. */
  place: {},
  view: /** @type {View} */ ({}),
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
  queue = queue.then(task).then(() => true, error => {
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
  return `cluster ${nodes} alpha=4\nbootstrap`;
}

/**
 * @param {Place} place
 * @returns {EngineRequest}
 */
function openRequest({ lesson, challenge, bug, run }) {
  const script = lesson?.scenario ?? (bug && challenge?.scenario);
  return { op: 'open', script, run: run ?? (script ? '' : newCluster(3)), goal: challenge?.goal };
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
    Object.assign(app, { place, view, script, skipped, hints: 0, guided: Boolean(place.lesson), visit: app.visit + 1 });
    const inSandbox = !place.lesson && !place.challenge;
    notify(inSandbox && skipped ? `Skipped ${counted(skipped, 'command')} that did not apply to this run.` : '');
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
  }
  const response = await engine.ask(request);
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
  return `add x ${10 ** (count % 3) * (1 + Math.floor(count / 3) % 9)}`;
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
    const { position, steps } = app.view;
    if (app.guided && followsScript()) {
      return scriptActions().findLast(action => action.end < position)?.end ?? 0;
    }
    if (steps.at(-1)?.idle) return steps.at(-2)?.position ?? 0;
    return gesture?.to === position ? Math.min(gesture.from, position - 1) : position - 1;
  });
}

export function redo() {
  return seek(() => gesture?.from === app.view.position ? gesture.to : app.view.position + 1);
}

/** Returns the run as a scenario, or nothing after a failure. */
export async function saveScenario() {
  let text = '';
  await enqueue(async () => {
    text = (await ask({ op: 'save', bug: app.place.bug?.id })).scenario ?? '';
  }, 'The run cannot be saved');
  return text;
}

export function followsScript() {
  return app.view.followed === app.view.position;
}

function scriptActions() {
  return app.script?.parts.flatMap(part => part.actions) ?? [];
}

/** Returns the action that the page suggests, if it leads the reader. */
export function nextAction() {
  return app.guided && followsScript() ? scriptActions().find(action => action.end > app.view.position) : undefined;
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
    const end = nextAction()?.end ?? 0;
    const pause = end - app.view.position > 6 ? 380 : 750;
    while (app.view.position < end) {
      await ask({ op: 'follow' });
      if (app.view.position < end && !hurried && animates()) {
        app.draw();
        await new Promise(resolve => setTimeout(resolve, pause));
      }
    }
    gesture = undefined;
    notify();
  }, 'The next step is not possible');
}

/**
 * Reports whether the page shows a part. A lesson hides those that it does not need.
 * @param {string} part one that a lesson can list, or "all" for those that no lesson needs
 */
export function shows(part) {
  return !app.place.lesson || (app.place.lesson.shows ?? []).includes(part);
}

/** Returns the step that the page explains. While the cluster runs, that skips idle timers. */
export function currentStep() {
  const { steps } = app.view;
  return (app.running && steps.findLast(step => !step.idle)) || steps[steps.length - 1];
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
