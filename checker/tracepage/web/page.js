'use strict';
// The page's entry point: the verdict banner, the initial selection, and keyboard and mouse
// handling.
const verdict = JSON.parse($('#verdict-data').textContent);
let allFindings = []; // all findings of the checkers
let findings = []; // those whose event is on this page, with its position
let named = []; // the ballots that are involved in a violation
let only; // the copies and calls of one command, while the page shows nothing else

const canvas = $('canvas');
const { view, position, scale, x, y, axisAt, overviewAt, callEnd, readColours, layOut, draw, show, showAll, zoom, reveal, setAxis, eventUnder } =
  newDiagram(canvas, run, () => ({ selected, related: related(selected), findings, named, hits: search.hits, only }));

function switchAxis(axis) {
  $('#axis').value = axis;
  setAxis(axis);
  remember();
}

// simplestCommand returns the client's command with the fewest events from the leader's request for
// votes to its decision, or nothing.
function simplestCommand() {
  let best;
  for (const { at, slot } of run.decided) {
    for (let from = at - 1; from >= Math.max(0, at - (best ? best.to - best.from - 1 : 100)); from--) {
      if (!run.words[from].includes('asks all nodes to vote') || !run.words[from].includes(` in slot ${slot},`)) continue;
      const { proposal } = parse(run.lines[from]).message.fields;
      if (proposal?.client_id) best = { from, to: at, slot, name: request(proposal) };
    }
  }
  return best;
}

// welcome shows only one command of a long run that has no finding, because the whole run is a blur.
function welcome({ from, to, slot, name }) {
  const isOfSlot = ({ message: m, end }) => m.slot === slot && /^(Accept|Decision)/.test(m.type) && m.sent >= from && end <= to + 30;
  only = { copies: run.copies.filter(isOfSlot), calls: run.calls.filter(call => call.name === name) };
  rows = [...new Set([from, ...only.copies.map(copy => copy.end)])];
  selected = from;
  view.axis = $('#axis').value = 'order';
  layOut();
  show(from - 2, rows.at(-1) + 2);
  $('#welcome').hidden = false;
  $('#welcome').innerHTML = `<b>This is one command of the run.</b> Each lane is a node, and each arrow a message. At ${eventLink(from)}, the leader asks ` +
    `for votes in slot ${slot}. At ${eventLink(to)}, it has a majority. Press <kbd>→</kbd> to follow that, and <b>whole run</b> to see all the rest.`;
}

// chapters returns the elections, calls and crashes of the run, in their order.
function chapters() {
  const terms = run.bands.flatMap((bands, n) => bands.filter(b => b.kind === 'leads').map(b => ({ at: b.from, text: `${run.nodes[n]} leads` })));
  const events = run.action.flatMap((action, at) => {
    if (action === 'Crash') return { at, text: `${parse(run.lines[at]).node} crashes` };
    if (action === 'Start' && run.node.indexOf(run.node[at]) < at) return { at, text: `${parse(run.lines[at]).node} restarts` };
    const { command, timer } = action === 'RequesterSendInvoke' ? parse(run.lines[at]) : {};
    return command && !timer ? { at, text: brief(command.input) } : [];
  });
  return [...terms, ...events].sort((a, b) => a.at - b.at);
}

// introduce opens a short run at its first events, with few enough arrows to label them.
function introduce() {
  const from = Math.max(-1, selected - 18);
  show(from, Math.min(last() + 1, from + 37));
  $('#welcome').hidden = false;
  $('#welcome').innerHTML = '<b>This run is short enough to follow.</b> Each lane is a node, and each arrow a message. Press <kbd>→</kbd> for the next event, or jump ahead: ' +
    chapters().slice(0, 12).map(c => `<button class="link" data-event="${c.at}">${escaped(c.text)}</button>`).join(' · ');
}

function endWelcome() {
  if (!only) return;
  only = undefined; rows = null;
  $('#welcome').hidden = true;
  layOut();
}

function showWholeRun() {
  endWelcome();
  select(selected);
  showAll();
}

function drawVerdict() {
  const [words, look] = { passed: ['✔ passed:', 'good'], failed: ['✘ FAILED:', 'bad'] }[verdict.outcome] || ['? no verdict:', ''];
  $('#verdict').className = look;
  $('h1').innerHTML = `<b>${words}</b> ${rich(verdict.title)}`;
  $('#findings').innerHTML = allFindings.map(f => {
    const i = findings.indexOf(f), where = !f.event ? 'not caused by a single event' : `event ${count(f.event)}${i < 0 ? ', not on this page' : i === 0 ? ' <kbd>v</kbd>' : ''}`;
    return `<button class="finding" ${i < 0 ? 'disabled' : `data-finding="${i}"`}><strong>${escaped(f.label)}</strong>${where}<span class="details">${rich(f.text)}${valueLines(f, 6)}` +
      `${f.invariant && !f.field ? `<br>${rich(f.found)}` : ''}` +
      `${f.received ? `<br>received <code>${rich(f.received)}</code>` : ''}` +
      `${f.field ? `<br>expected <code>${escaped(f.field)} = ${rich(f.expected)}</code>, found <code>${rich(f.found)}</code>` : ''}</span></button>`;
  }).join('');
  const links = (verdict.links || []).map(l => `<a href="${escaped(encodeURIComponent(l.file))}">${escaped(l.text)}</a>`);
  const again = verdict.command ? `<span>reproduce: <code>${escaped(verdict.command)}</code></span>` : '';
  $('#about').innerHTML = `<span>${summary()}</span>${stretches().map(s => `<button class="link" data-event="${s.first ?? s.from}" data-from="${s.from}" data-to="${s.to}">${escaped(s.text)}</button>`).join('')}${links.join('')}${again}`;
}

const isPart = () => run.lines.length < verdict.events;
const eventRange = () => `${count(run.first)}–${count(run.first + last())}`;

// drawBeyond says what the page lacks: the rest of a long run, or the event that was asked for.
function drawBeyond(asked) {
  const isAbsent = asked > 0 && (asked < run.first || asked > run.first + last()), exists = asked <= verdict.events;
  const command = `<code>check page --event ${isAbsent && exists ? asked : 'NUMBER'} ${escaped(verdict.trace || 'TRACE')}</code>`;
  $('#beyond').hidden = !isAbsent && !isPart();
  $('#beyond').innerHTML = (isAbsent ? `<b>${exists ? 'This page' : 'The run'} has no event ${count(asked)}.</b> ` : '') +
    (isPart() ? `The page has only events ${eventRange()} of ${count(verdict.events)}. For another part, run ${command}.` : '');
}

function summary() {
  const bands = kind => run.bands.flat().filter(band => band.kind === kind).length, shown = run.lines.length, all = verdict.events || shown;
  const took = (run.time[last()] - run.time[0]) / 1e9, span = took.toFixed(took < 1 ? 3 : 1);
  const part = shown < all ? ` of ${count(all)}, from ${count(run.first)} on,` : '';
  return `${some(run.nodes.length, 'node')} · ${some(shown, 'event')}${part} in ${span} s · ${some(run.decided.length, 'decision')} · ${some(bands('leads'), 'election')} · ` +
    some(run.action.filter(a => a === 'Crash').length, 'crash', 'crashes');
}

// stretches returns the longest interval without a decision, and the longest wait of a client.
function stretches() {
  const list = [], longest = (parts, text) => {
    const best = parts.reduce((a, b) => b.time > a.time ? b : a, { time: 5e8 });
    if (best.text !== undefined) list.push({ ...best, text: `${text}${best.text}: ${(best.time / 1e9).toFixed(1)} s` });
  };
  const ends = [0, ...run.decided.map(d => d.at), last()];
  if (run.decided.length) longest(ends.slice(1).map((to, i) => ({ from: ends[i], to, time: run.time[to] - run.time[ends[i]], text: '' })), 'longest without a decision');
  longest(run.calls.map(c => ({ first: c.first, from: c.from, to: callEnd(c), time: run.time[callEnd(c)] - run.time[c.from], text: ` ${c.name}${c.to < 0 ? ', no response' : ''}` })), 'longest client wait,');
  return list;
}

// askedFor returns the event that the URL or the page's writer names, or 0, and the property of a
// finding.
function askedFor() {
  const fields = new URLSearchParams(location.hash.slice(1));
  return { asked: parseInt(fields.get('event')) || verdict.event || 0, property: fields.get('finding') ?? '' };
}

// begin opens the page at the event in the URL, or else at the first finding.
function begin() {
  const label = f => f.invariant ? f.invariant + ' violated' : f.property !== 'Refinement' ? f.property + ' violated' : f.event ? 'First wrong step' : 'Wrong from the start';
  allFindings = (verdict.findings || []).map(f => ({ ...f, label: label(f), at: f.event ? f.event - run.first : -1 }));
  findings = allFindings.filter(f => f.at >= 0 && f.at <= last());
  for (const f of findings) if (f.property === 'Refinement') f.text = run.words[f.at]; // as in the list
  named = allFindings.flatMap(f => f.field ? [] : f.text.match(/\(\d+,N\d+\)/g) || []);
  markConflict(verdict.conflict || []);
  const { asked, property } = askedFor();
  readColours(); drawVerdict(); drawBeyond(asked);
  view.axis = $('#axis').value = history.state?.axis ?? (findings.length || run.lines.length <= 400 ? 'order' : 'time');
  layOut();
  selected = Math.max(0, Math.min(last(), asked ? asked - run.first : findings.length ? findings[0].at : 0));
  if (run.lines.length <= 400 && run.first === 1 && !allFindings.length && chapters().length > 0) introduce();
  else if (run.lines.length > 120 && (asked || findings.length)) show(position(Math.max(0, selected - 40)), position(Math.min(last(), selected + 30)));
  else if (run.lines.length > 400 && simplestCommand()) welcome(simplestCommand());
  else showAll();
  document.body.dataset.ready = 'yes';
  // The reader may have used the controls before a reload, or while the run was being read.
  $('#changes').checked ||= history.state?.changes ?? false;
  $('#query').value ||= history.state?.query ?? '';
  if ($('#changes').checked) listChanges(true);
  if ($('#query').value) find($('#query').value);
  select(selected, { property });
  canvas.setAttribute('aria-label', `${run.nodes.length} nodes and ${run.lines.length} events. The list of events says the same in words.`);
}

const selectFinding = f => select(f.at, { property: f.property });

function nextFinding() {
  const current = findings.indexOf(findingsOf(selected)[0]);
  const next = current < 0 ? findings.find(f => f.at > selected) : findings[current + 1];
  if (findings.length) selectFinding(next || findings[0]);
}

function toCause() {
  const copy = related(selected).find(c => c.end === selected && c.message.sent >= 0 && c.message.sent !== selected);
  if (copy) select(copy.message.sent);
}

const SHORTCUTS = {
  ArrowLeft: e => step(-1, e.shiftKey), ArrowRight: e => step(1, e.shiftKey), ArrowUp: e => step(-1, e.shiftKey), ArrowDown: e => step(1, e.shiftKey),
  k: () => step(-1), j: () => step(1), K: () => step(-1, true), J: () => step(1, true), PageUp: () => select(selected - 20), PageDown: () => select(selected + 20),
  Home: () => select(0), End: () => select(last()), v: nextFinding, c: toCause,
  '/': () => $('#query').focus(), n: () => nextHit(1), N: () => nextHit(-1),
  '+': () => zoom(.5), '=': () => zoom(.5), '-': () => zoom(2), 0: showWholeRun,
  o: () => switchAxis(view.axis === 'time' ? 'order' : 'time'), '?': () => $('#keys').showModal(),
};

addEventListener('keydown', e => {
  const typing = e.target.matches('select, input:not([type=checkbox])'), pressing = e.target.matches('button, a, summary') && e.key === 'Enter';
  if (e.ctrlKey || e.metaKey || e.altKey || typing || pressing || $('#keys').open || !Object.hasOwn(SHORTCUTS, e.key)) return;
  e.preventDefault();
  SHORTCUTS[e.key](e);
});

// Any element that names an event links to it.
document.addEventListener('click', e => {
  const to = e.target.closest('[data-event], [data-finding]');
  if (!to) return;
  if (to.dataset.finding) return selectFinding(findings[to.dataset.finding]);
  if (to.dataset.to) {
    const from = position(+to.dataset.from), end = position(+to.dataset.to), margin = (end - from) * .08;
    show(from - margin, end + margin);
  }
  select(+to.dataset.event, { keepList: to.classList.contains('event') });
});

addEventListener('hashchange', () => {
  const { asked, property } = askedFor();
  if (!asked || !document.body.dataset.ready) return;
  drawBeyond(asked);
  select(asked - run.first, { property });
});

for (const [id, act] of Object.entries({
  previous: () => step(-1), next: () => step(1), closer: () => zoom(.5), farther: () => zoom(2), whole: showWholeRun, help: () => $('#keys').showModal(),
})) $('#' + id).addEventListener('click', act);
$('#axis').addEventListener('change', e => switchAxis(e.target.value));
$('#changes').addEventListener('change', e => document.body.dataset.ready && listChanges(e.target.checked));
list.addEventListener('scroll', () => drawList());

let debounce; // the debounce timer of the search box
$('#query').addEventListener('input', e => { clearTimeout(debounce); debounce = setTimeout(() => find(e.target.value), 150); });
$('#query').addEventListener('keydown', e => {
  if (e.key === 'Enter') { clearTimeout(debounce); find(e.target.value); nextHit(e.shiftKey ? -1 : 1); }
  if (e.key === 'Escape') { e.target.value = ''; find(''); list.focus(); }
});

// ---- the mouse on the timeline: it moves the window in the overview, and pans or selects below

let drag = null;
function jump(pointer) {
  const width = view.to - view.from, at = overviewAt(pointer.offsetX);
  show(at - width / 2, at + width / 2);
}
canvas.addEventListener('wheel', e => {
  e.preventDefault();
  const sideways = e.shiftKey || Math.abs(e.deltaX) > Math.abs(e.deltaY), by = (e.deltaX || e.deltaY) / scale();
  if (sideways) show(view.from + by, view.to + by); else zoom(e.deltaY > 0 ? 1.25 : .8, axisAt(e.offsetX));
}, { passive: false });
canvas.addEventListener('pointerdown', e => {
  drag = { x: e.offsetX, from: view.from, to: view.to, window: e.offsetY < 22, moved: false };
  canvas.setPointerCapture(e.pointerId);
  if (drag.window) jump(e);
});
canvas.addEventListener('pointermove', e => {
  if (drag && drag.window) return jump(e);
  if (drag) {
    drag.moved ||= Math.abs(drag.x - e.offsetX) > 3;
    const by = (drag.x - e.offsetX) / scale();
    return drag.moved && show(drag.from + by, drag.to + by);
  }
  const at = eventUnder(e), tip = $('#tip');
  tip.style.display = at < 0 ? 'none' : 'block';
  if (at < 0) return;
  tip.textContent = `${count(at + run.first)} · ${brief(run.words[at])}`;
  tip.style.left = Math.max(4, Math.min(e.clientX + 12, innerWidth - tip.offsetWidth - 8)) + 'px';
  tip.style.top = e.clientY + 16 + 'px';
});
canvas.addEventListener('pointerup', e => {
  const at = drag && !drag.moved && !drag.window ? eventUnder(e) : -1;
  drag = null;
  if (at >= 0) select(at);
});
canvas.addEventListener('pointerleave', () => { $('#tip').style.display = 'none'; });

// ---- resizing, theme and printing

addEventListener('resize', () => { if (run.lines.length) { layOut(); draw(); drawList(); } });
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => { readColours(); draw(); });
function setPrinting(paper) {
  document.documentElement.classList.toggle('paper', paper);
  readColours(); draw();
}
addEventListener('beforeprint', () => { setPrinting(true); list.scrollTop = Math.max(0, rowOf(selected) - 25) * ROW; drawList(50); });
addEventListener('afterprint', () => { setPrinting(false); drawList(); });

readRun(events => { $('h1').textContent = `Reading the run… ${count(events)} events`; }).then(begin).catch(error => {
  $('#verdict').className = 'bad';
  $('h1').textContent = `This page cannot show the run: ${error.message}`;
  console.error(error);
});
