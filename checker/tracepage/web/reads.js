'use strict';
// A read that bypasses the log has no client and no command in the trace, only a number at its node.
// The history says which clients have shared it. This file gives such a read's events their names
// and words, so that they are told and found like those of a command.
const reads = new Map(); // by node and number: {events, starts, end, calls}
const readAt = new Map(); // by event: the read that it begins or completes

function readNamed(node, number, isNew) {
  const name = `${node} ${number}`;
  if (isNew || !reads.has(name)) reads.set(name, { events: new Set(), starts: [], calls: new Set() });
  return reads.get(name);
}

// followReads adds an event to the reads that it begins, asks for, or completes.
function followReads(e, at) {
  if (e.read) {
    const known = readNamed(e.node, e.read), resumes = e.action === 'Read' && run.action[known.starts.at(-1)] === 'AskAhead';
    const read = readNamed(e.node, e.read, !resumes); // A node may use a number again.
    read.starts.push(at);
    readAt.set(at, read);
  }
  for (const { id, to, type, fields } of e.sent || []) {
    if (type !== 'Ask' && type !== 'Told') continue;
    const read = readNamed(type === 'Ask' ? e.node : to[0], fields?.number);
    read.events.add(at);
    to.forEach((_, i) => messages.get(id + i).read = read);
  }
  messages.get(e.message?.id ?? e.id)?.read?.events.add(at);
  for (const answer of e.answers || []) {
    if (answer.client_id) continue;
    const read = readNamed(e.node, answer.seq);
    read.end = at;
    readAt.set(at, read);
  }
}

// readOf returns the read that a line of the history begins or completes. Only the node and the time
// link the two files, so it returns nothing if several reads fit.
function readOf(line) {
  const fitting = [];
  eventOf(line, at => {
    const read = readAt.get(at);
    if (read && (line.event === 'return' ? read.end : read.starts[0]) === at) fitting.push(read);
  });
  return fitting.length === 1 ? fitting[0] : undefined;
}

// quoted writes a client's text as the sentences do.
const segmenter = new Intl.Segmenter();
function quoted(text) {
  const MAX_LABEL = 100, cut = text.length > MAX_LABEL && segmenter.segment(text).containing(MAX_LABEL - 1);
  return `“${cut ? text.slice(0, cut.index) + '…' : text}”`;
}

// describeReads puts the clients into the sentences that package narrate has written without them.
function describeReads() {
  for (const read of new Set(readAt.values())) {
    const calls = [...read.calls], client = call => 'client ' + call.name.split('#')[0];
    const query = call => call.input ? quoted(call.input) : 'a query'; // The call may precede the page.
    if (!calls.length) continue;
    for (const at of new Set([...read.starts, ...read.events, read.end ?? read.starts[0]])) {
      run.requests[at] += calls.map(call => ' ' + call.name).join('');
    }
    const asked = calls.map(call => `${query(call)} for ${client(call)}`).join(' and ');
    for (const at of read.starts) {
      run.words[at] = run.words[at].replace('a read', () => `a read of ${asked}`);
      run.readTexts[at] = calls.map(call => call.input);
    }
    const served = calls.filter(call => call.to === read.end);
    if (!served.length) continue;
    const got = served.map(call => `${client(call)} gets ${quoted(call.output)} for ${query(call)}`).join(' and ');
    run.words[read.end] = run.words[read.end].replace('the reading client sees', () => `${got}, from`);
    run.readTexts[read.end] = served.flatMap(call => [call.input, call.output]);
  }
}
