// The clock that lets the cluster run by itself. It only decides when to make the moves that a
// reader could make: messages arrive after a delay, and timers fire when they are due. Times are in
// milliseconds of the cluster.
import { app, command, keyedMessages, move, sendCommand, suggestedInput } from './app.js';
import { byId, inputById } from './dom.js';

// Cluster time per real time, at normal speed. The clock is slow while messages travel, so that the
// eye can follow them, and fast otherwise, so that a timeout does not take half a minute.
const BUSY_RATE = 0.035;
const QUIET_RATE = 0.5;
const CLIENT_INTERVAL = 450;

/** @typedef {{since: number, due: number, request: EngineRequest}} Appointment */

/** @type {Map<string, Appointment>} By the key of a message, or the ID of a timer. */
let agenda = new Map();
let now = 0;
let nextCommandAt = 0;
let agendaVisit = 0;

/** Adds the new messages and timers to the agenda, and removes those that are gone. */
function updateAgenda() {
  const old = agendaVisit === app.visit ? agenda : new Map();
  agenda = new Map();
  agendaVisit = app.visit;

  /** @type {(key: string, delay: number, request: EngineRequest) => unknown} */
  const plan = (key, delay, request) => agenda.set(key, old.get(key) ?? { since: now, due: now + delay, request });
  for (const [key, { id, from, to }] of keyedMessages()) {
    plan(key, from === to ? 22 : 32 + id * 7 % 17, { op: 'message', verb: 'deliver', id });
  }
  for (const { id, millis } of app.view.nodes.flatMap(node => node.timers)) {
    plan(String(id), millis, { op: 'timer', id });
  }
}

/**
 * Returns how far a message has come, from 0 to 1.
 * @param {string} key
 */
export function progressOf(key) {
  const trip = agenda.get(key);
  return trip ? Math.min(1, (now - trip.since) / (trip.due - trip.since)) : 0;
}

/**
 * Lets the clients act, if the reader wants that. A client whose node has crashed retries. Otherwise a
 * new client sends a command, if few are waiting. Lessons and challenges leave all that to the reader.
 */
async function sendDueCommand() {
  if (now < nextCommandAt || !inputById('busy-clients').checked || app.place.challenge || app.place.lesson) return;
  nextCommandAt = now + CLIENT_INTERVAL;
  const { nodes, calls, commands } = app.view;
  const serving = nodes.filter(node => node.role !== 'down' && node.role !== 'joining');
  if (serving.length === 0) return;

  const { name } = serving[(commands + 1) % serving.length];
  const lost = calls.find(call => call.lost && call.retry);
  const waiting = calls.slice(-3).filter(call => call.retry && serving.some(node => node.name === call.node));
  if (lost) await command(`invoke ${name} ${lost.retry}`);
  else if (waiting.length < 2) await sendCommand(name, suggestedInput());
}

/**
 * The clock stands still while a menu is open, so that its message is still there. It also waits for
 * a move of the reader, which may crash a node or change the agenda.
 */
function isTicking() {
  return app.running && !byId('menu').matches(':popover-open') && document.body.ariaBusy !== 'true';
}

/** @param {number} elapsed real milliseconds */
async function tick(elapsed) {
  let budget = elapsed * 2 ** inputById('speed').valueAsNumber;
  while (isTicking()) {
    await sendDueCommand();
    updateAgenda();
    const rate = app.view.messages.length > 0 ? BUSY_RATE : QUIET_RATE;
    const next = [...agenda.values()].sort((a, b) => a.due - b.due).at(0);
    if (!next || next.due > now + budget * rate) {
      now += budget * rate;
      return;
    }

    budget -= Math.max(0, next.due - now) / rate;
    now = Math.max(now, next.due);
    const findings = app.view.findings.length;
    if (!isTicking()) return;
    await move(next.request);
    if (app.view.findings.length > findings) setRunning(false);
  }
}

let looping = false;

/** @param {() => void} drawFrame */
export async function keepTime(drawFrame) {
  if (looping) return;
  looping = true;
  for (let last = performance.now(); app.running;) {
    /** @type {number} */
    const time = await new Promise(requestAnimationFrame);
    await tick(Math.min(Math.max(time - last, 0), 100));
    last = time;
    drawFrame();
  }
  looping = false;
}

/** @param {boolean} running */
export function setRunning(running) {
  app.running = running;
  app.draw();
}
