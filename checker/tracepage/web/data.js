'use strict';
const $ = selector => document.querySelector(selector);

// run holds the parsed trace. The first lists have one entry per event, indexed by its position on
// the page; the event's number is position + first.
const run = {
  first: 1, nodes: [], row: {}, version: 1,
  lines: [], time: [], node: [], action: [], words: [], matters: [],
  requests: [], // the names of the clients' operations that the event concerns, such as c3#13@N1
  readTexts: [], // the whole queries and responses that the event's sentence names, if it is about a read
  copies: [], // each copy of a message, and how it ended: {message, end, fate}
  bands: [], // per node, the intervals drawn in its lane: {kind, from, to, text}
  calls: [], // the clients' operations: {name, input, output, from, to, left}, and their first own event
  decided: [], // {at, slot, isConflict}
  cuts: [],    // {node, from, to, text, slow}
};
const EVERY = 2000;     // events between two snapshots of the nodes' states
const snapshots = [];
let states = []; // the nodes' states after the last event read
let lanes = []; // what each lane shows at that point
const messages = new Map();
const answered = new Map(); // command → the first event that responded to it

// Integers that JavaScript would round are kept as strings.
const exact = (_, value, context) => typeof value === 'number' && !Number.isSafeInteger(value) && context ? context.source : value;
const parse = line => JSON.parse(line, /\d{16}/.test(line) ? exact : undefined);
const last = () => run.lines.length - 1;
const request = r => `c${r.client_id}#${r.seq}`;

// ---- node state, rebuilt from each event's changes

// KEYS names the field by which the entries of each table are indexed.
const KEYS = { accepted: 'slot', proposals: 'slot', decisions: 'slot', accepted_proposals: 'slot', commanders: 'slot',
  sessions: 'client_id', voters: 'address', disks: 'address' };

function changeTable(table, change, key) {
  for (const gone of change.drop || []) {
    if (!Array.isArray(gone)) delete table[typeof gone === 'object' ? request(gone) : gone];
    else for (const slot of Object.keys(table)) if (+slot >= gone[0] && +slot <= gone[1]) delete table[slot];
  }
  for (const entry of change.put || []) table[key ? entry[key] : request(entry)] = 'value' in entry ? entry.value : entry;
  return table;
}

function changeState(state, e) {
  if (e.action === 'Crash' || e.action === 'Start') for (const role of Object.keys(state)) delete state[role];
  if (e.action === 'Crash') state.down = true;
  if (e.durable) state.disk = e.durable.disk;
  for (const [role, change] of Object.entries(e.state || {})) {
    if (role === 'stopped') for (const gone of change) delete state[gone];
    else if (role === 'commanders' || role === 'requesters') {
      const table = state[role] = changeTable(state[role] || {}, change, KEYS[role]);
      if (!Object.keys(table).length) delete state[role];
    } else {
      const fields = state[role] ||= {};
      for (const [name, value] of Object.entries(change)) fields[name] = KEYS[name] ? changeTable(fields[name] || {}, value, KEYS[name]) : value;
    }
  }
}

// statesAfter returns the nodes' states after the event at a position, or the initial states for
// -1.
function statesAfter(place) {
  const snapshot = Math.max(0, Math.floor(place / EVERY)), list = JSON.parse(snapshots[snapshot]);
  for (let i = snapshot * EVERY; i <= place; i++) if (run.node[i] >= 0) changeState(list[run.node[i]], parse(run.lines[i]));
  return list;
}

// ---- lanes

// laneOf returns the ballots and labels that a node's lane shows.
function laneOf(state) {
  if (state.idle) return {};
  if (state.down) return { down: 'down' };
  const lane = {};
  if (state.leader && state.leader.active) lane.leads = ballot(state.leader.ballot_num);
  if (state.scout) lane.asks = ballot(state.scout.ballot_num);
  if (state.acceptor) lane.promised = state.acceptor.ballot_num?.leader && ballot(state.acceptor.ballot_num);
  else lane.silent = state.replica ? 'does not vote: its disk is new' : 'not yet a member';
  return lane;
}

// ---- messages

function followMessages(e, at) {
  let left = e.left ?? Infinity;
  for (const group of e.sent || []) {
    group.to.forEach((to, i) => {
      const message = { id: group.id + i, from: e.node, to, type: group.type, slot: group.fields?.slot, sent: at, copies: 1 };
      message.proposal = requestIn(group.fields?.proposal);
      messages.set(message.id, message);
      if (left-- <= 0) run.copies.push({ message, end: at, fate: 'never left: the node crashed' });
    });
  }
  const end = (id, fate) => run.copies.push({ message: messageOf(id, e.message), end: at, fate });
  if (e.message) end(e.message.id, 'arrived');
  if (e.action === 'Lose') end(e.id, FATES[e.reason || e.text] || e.text || 'lost');
  if (e.action === 'Duplicate') messageOf(e.id).copies++;
  for (const id of e.in_flight || []) end(id, 'in flight at the end');
}

// messageOf returns a message by ID. For one sent before the page's first event, only its arrival
// is known.
function messageOf(id, arrived) {
  if (!messages.has(id)) messages.set(id, { id, from: arrived ? arrived.from : '', to: arrived ? arrived.to : '', type: arrived ? arrived.type : 'message', sent: -1, copies: 1 });
  return messages.get(id);
}

// ---- clients, slots and faults

const waiting = new Map();

// requestIn returns the name of the operation in a proposal, a command or a response, or ''.
const requestIn = r => r?.client_id ? request(r) + (r.caller ? '@' + r.caller : '') : '';

// requestsOf returns the names of the operations that an event calls, carries, loses or answers.
function requestsOf(e) {
  const carried = [e.message, ...e.sent || []].map(message => message?.fields?.proposal);
  const names = [e.command, e.timer, ...carried, ...e.answers || []].map(requestIn);
  if (e.id) names.push(messages.get(e.id)?.proposal);
  return [...new Set(names.filter(name => name))].join(' ');
}

function followClients(e, at) {
  if (e.command) {
    const name = request(e.command);
    if (e.action === 'Cancel') { if (waiting.has(name)) waiting.get(name).left = at; }
    else if (waiting.has(name)) waiting.get(name).left = -1;
    else {
      const call = { name, input: e.command.input, output: '', from: at, to: -1, left: -1, node: e.node };
      waiting.set(name, call); run.calls.push(call);
    }
  }
  for (const answer of e.answers || []) {
    const name = request(answer), call = waiting.get(name);
    if (!answered.has(name)) answered.set(name, at);
    if (call && call.to < 0) { call.to = at; call.output = answer.output; }
  }
}

const decidedSlots = new Set();

function followSlots(e, at) {
  for (const sent of e.sent || []) {
    if (sent.type !== 'Decision' || e.action !== 'ReceiveAccepted' || decidedSlots.has(sent.fields.slot)) continue;
    decidedSlots.add(sent.fields.slot);
    run.decided.push({ at, slot: sent.fields.slot });
  }
}

// markConflict replaces the decisions of the slot that was decided twice by those that the checker
// has found.
function markConflict(decisions) {
  const marks = decisions.map(({ event, slot }) => ({ at: event - run.first, slot, isConflict: true }));
  const others = run.decided.filter(d => d.slot !== decisions[0]?.slot);
  run.decided = [...others, ...marks.filter(mark => mark.at >= 0)].sort((a, b) => a.at - b.at);
}

// followFaults tracks each node's network faults. A Fault event that lists cut links replaces the
// previous list.
function followFaults(e, at) {
  if (e.slow_until) {
    for (const cut of run.cuts) if (cut.slow && cut.node === run.row[e.node]) cut.until = Math.min(cut.until, e.time);
    if (e.slow_until > e.time) run.cuts.push({ node: run.row[e.node], from: at, to: -1, until: e.slow_until, text: 'slow', slow: true });
  }
  if (!e.cut) return;
  for (const cut of run.cuts) if (!cut.slow && cut.to < 0) cut.to = at;
  const links = new Set(e.cut.map(link => link.join('>'))), others = run.nodes.length - 1;
  const unheard = node => run.nodes.filter(to => links.has(`${node}>${to}`));
  run.nodes.forEach((name, node) => {
    const deaf = run.nodes.filter(from => links.has(`${from}>${name}`)), mute = unheard(name);
    const apart = deaf.filter(other => mute.includes(other)), texts = [];
    if (apart.length * 2 > others) texts.push(apart.length === others ? 'isolated' : 'partitioned from ' + apart.join(' '));
    else if (mute.length === others) texts.push('cannot send');
    const missed = deaf.filter(from => !apart.includes(from) && unheard(from).length < others);
    if (missed.length) texts.push('cannot receive from ' + missed.join(' '));
    if (texts.length) run.cuts.push({ node, from: at, to: -1, text: texts.join(', ') });
  });
}

// ---- reading

function readHeader(line) {
  const header = parse(line), start = JSON.parse($('#start-data').textContent || 'null');
  run.version = header.version;
  run.nodes = header.nodes;
  run.nodes.forEach((name, n) => run.row[name] = n);
  run.bands = run.nodes.map(() => []);
  states = run.nodes.map(() => ({ down: true, idle: true }));
  lanes = run.nodes.map(() => ({}));
  if (!start) return;
  run.first = start.first;
  for (const message of start.in_flight || []) messages.set(message.id, { ...message, sent: -1, copies: 1 });
  for (const e of start.nodes) {
    const n = run.row[e.node];
    states[n] = {}; changeState(states[n], e);
    lanes[n] = laneOf(states[n]); followLane(run.bands[n], {}, lanes[n], 0);
  }
  followFaults({ cut: start.cut }, 0);
}

function readEvent(line) {
  const e = parse(line), at = run.lines.length, n = e.node ? run.row[e.node] : -1, was = lanes[n] || {};
  if (at % EVERY === 0) snapshots.push(JSON.stringify(states));
  run.lines.push(line); run.time.push(e.time); run.node.push(n); run.action.push(e.action);
  if (n >= 0) {
    changeState(states[n], e);
    lanes[n] = laneOf(states[n]);
    followLane(run.bands[n], was, lanes[n], at);
  }
  followMessages(e, at); followReads(e, at); followClients(e, at); followSlots(e, at); followFaults(e, at);
  run.requests.push(requestsOf(e));
  run.words[at] ??= `${e.node || ''} ${e.action}`;
  run.matters.push(!!(e.state || e.writes || e.answers || ['Crash', 'Start', 'Wipe', 'Fault', 'End'].includes(e.action)));
}

// eventOf returns the event for a line of the history: among those of its node and time, the first
// that passes a test. It returns undefined if the node took no such step, for example while it was down.
function eventOf(line, isMeant) {
  for (let at = firstAt(run.time, line.time); run.time[at] === line.time; at++) {
    if (run.node[at] === run.row[line.node] && isMeant(at)) return at;
  }
}

const concerns = (at, name) => run.requests[at].split(/[ @]/).includes(name);

// readHistory replaces the calls seen by nodes with those of the clients' history, which also shows
// waits for crashed nodes and abandoned calls.
function readHistory(text) {
  const lines = text.split('\n').slice(1).filter(line => line);
  if (!lines.length) return;
  const calls = new Map(), at = e => Math.min(last(), firstAt(run.time, e.time));
  for (const line of lines) {
    const e = parse(line);
    if (!['call', 'return', 'abandon'].includes(e.event)) continue;
    const name = `c${e.client}#${e.seq}`;
    if (!calls.has(name)) calls.set(name, { name, input: e.input || '', output: '', from: 0, to: -1, left: -1 });
    const call = calls.get(name);
    if (e.event === 'call') {
      call.first = eventOf(e, event => concerns(event, name));
      // A response names its read. Without one, only a read that never ends is sure to have this call.
      if (call.first === undefined && readOf(e)?.end === undefined) call.read = readOf(e);
      call.from = call.first ?? readOf(e)?.starts[0] ?? at(e);
    }
    if (e.event === 'return') {
      call.read = e.before ? readOf(e) : undefined;
      call.to = answered.get(name) ?? call.read?.end ?? at(e);
      call.output = e.output;
    }
    if (e.event === 'abandon') call.left = at(e);
  }
  run.calls = [...calls.values()];
  for (const call of run.calls) {
    call.first ??= waiting.get(call.name)?.from ?? answered.get(call.name) ?? call.read?.starts[0];
    if (!waiting.has(call.name)) call.read?.calls.add(call);
    if (call.first === undefined) run.requests[call.from] += ' ' + call.name; // No node has seen the call.
  }
  describeReads();
}

// unpack returns a stream of the decompressed text of a data block.
function unpack(id) {
  const block = $(id), packed = atob(block.textContent.trim()), stream = new DecompressionStream('gzip'), writer = stream.writable.getWriter();
  block.remove();
  writer.write(Uint8Array.from(packed, c => c.charCodeAt(0))).catch(() => {}); // The reader sees any error.
  writer.close().catch(() => {});
  return stream.readable.pipeThrough(new TextDecoderStream());
}

async function readAll(id, use) {
  const reader = unpack(id).getReader();
  for (let rest = ''; ;) {
    const { value, done } = await reader.read();
    if (done) return;
    const lines = (rest + value).split('\n');
    rest = lines.pop();
    use(lines);
  }
}

async function readRun(progress) {
  await readAll('#words-data', lines => lines.forEach(line => run.words.push(line)));
  await readAll('#trace-data', lines => {
    if (!run.nodes.length && lines.length) readHeader(lines.shift());
    lines.forEach(readEvent);
    progress(run.lines.length);
  });
  if (!run.lines.length) throw new Error('the trace has no events');
  const history = [];
  if ($('#history-data').textContent.trim()) await readAll('#history-data', lines => history.push(...lines));
  readHistory(history.join('\n'));
  for (const cut of run.cuts) if (cut.slow) cut.to = Math.min(last(), firstAt(run.time, cut.until));
  for (const band of [...run.bands.flat(), ...run.cuts]) if (band.to < 0) band.to = last();
}
