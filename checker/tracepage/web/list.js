'use strict';
// The event list. Only the visible rows are in the DOM.
const list = $('#list'), ROW = 24;
let selected = 0, rows = null; // rows holds the listed events, or null for all
let changes = null; // the events that change something, while the list is filtered
let chosenProperty = ''; // of the findings of the selected event, the one that is shown first

const rowOf = at => rows ? firstAt(rows, at) : at;
const listed = () => rows ? rows.length : run.lines.length;

// related returns the copies of messages that an event sent, received or lost.
let relatives = { of: -1, copies: [] };
function related(at) {
  if (relatives.of !== at) relatives = { of: at, copies: run.copies.filter(c => c.message.sent === at || c.end === at) };
  return relatives.copies;
}

function drawList(rowsToShow) {
  $('#height').style.height = listed() * ROW + 'px';
  const from = Math.max(0, Math.floor(list.scrollTop / ROW) - 3), to = Math.min(listed(), from + (rowsToShow || Math.ceil(list.clientHeight / ROW) + 6));
  const family = new Set(related(selected).flatMap(c => [c.message.sent, c.end])), wrong = new Set(findings.map(f => f.at));
  const lane = run.nodes.length > 9 ? 0 : Math.min(30, list.clientWidth * .2 / run.nodes.length);
  list.style.setProperty('--lanes', lane * run.nodes.length + 'px');
  list.style.setProperty('--digits', `${2 + .62 * count(last() + run.first).length}em`);
  let html = '';
  for (let row = from; row < to; row++) {
    const at = rows ? rows[row] : row;
    html += `<div class="event${family.has(at) && at !== selected ? ' related' : ''}${wrong.has(at) ? ' wrong' : ''}" role="option" id="event-${at}"` +
      ` aria-selected="${at === selected}" data-event="${at}" style="top:${row * ROW}px"><span class="number">${count(at + run.first)}</span>` +
      `<span class="number">${seconds(run.time[at])}</span>${lane ? laneSigns(at, lane) : '<span></span>'}` +
      `<span class="words">${rich(run.words[at])}</span></div>`;
  }
  list.querySelectorAll('.event').forEach(row => row.remove());
  list.insertAdjacentHTML('beforeend', html);
  list.setAttribute('aria-activedescendant', 'event-' + selected);
}

// laneSigns draws a row's miniature lanes: a dot at the event's node, and an arrow from the sender.
function laneSigns(at, wide) {
  const centre = n => wide * n + wide / 2, node = run.node[at], ink = n => `var(--${colourOf(n)})`;
  let svg = run.nodes.map((_, n) => `<path d="M${centre(n)} 0v24" stroke="var(--line)"/>`).join('');
  const copy = run.action[at].startsWith('Receive') || run.action[at] === 'Lose' ? fateOf(at) : null;
  if (copy && copy.message.from && copy.message.from !== copy.message.to) {
    const from = run.row[copy.message.from], a = centre(from), b = centre(run.row[copy.message.to]), way = Math.sign(b - a);
    if (copy.fate === 'arrived') svg += `<path d="M${a} 12H${b - way * 5}" stroke="${ink(from)}" stroke-width="1.6"/><path d="M${b - way * 5} 12l${-way * 6} -4v8z" fill="${ink(from)}"/>`;
    else {
      const c = copy.fate === FATES.partition ? 'var(--cut)' : 'var(--bad)', end = b - way * wide * .45;
      svg += `<path d="M${a} 12H${end}" stroke="${c}" stroke-width="1.6" stroke-dasharray="3 2"/><path d="M${end - 4} 8l8 8m0-8l-8 8" stroke="${c}" stroke-width="2"/>`;
    }
  }
  if (node >= 0) {
    if (run.action[at] === 'Crash') svg += `<path d="M${centre(node) - 5} 7l10 10m0-10l-10 10" stroke="var(--bad)" stroke-width="2.5"/>`;
    else if (run.action[at] === 'Start') svg += `<rect x="${centre(node) - 4}" y="8" width="8" height="8" fill="${ink(node)}"/>`;
    else svg += `<circle cx="${centre(node)}" cy="12" r="4" fill="${ink(node)}"/>`;
  }
  return `<svg width="${wide * run.nodes.length}" aria-hidden="true">${svg}</svg>`;
}

// fateOf returns the message copy that an event delivers or loses. run.copies is sorted by that
// event.
function fateOf(at) {
  let from = 0, to = run.copies.length;
  while (from < to) { const middle = (from + to) >> 1; if (run.copies[middle].end < at) from = middle + 1; else to = middle; }
  return run.copies[from] && run.copies[from].end === at ? run.copies[from] : null;
}

function scrollToSelected() {
  const top = rowOf(selected) * ROW;
  $('#height').style.height = listed() * ROW + 'px';
  if (top < list.scrollTop + ROW || top > list.scrollTop + list.clientHeight - 3 * ROW) list.scrollTop = Math.round((top - list.clientHeight / 2) / ROW) * ROW;
}

// select shows an event in the list, the timeline, the state panel and the URL. property chooses
// among the event's findings.
function select(at, { keepList = false, property = '' } = {}) {
  selected = Math.max(0, Math.min(last(), at));
  chosenProperty = property;
  if (only && !rows.includes(selected)) endWelcome();
  // The selected event has a row even if the filter would hide it.
  if (changes) rows = run.matters[selected] ? changes : changes.toSpliced(firstAt(changes, selected), 0, selected);
  if (!keepList) scrollToSelected();
  const number = selected + run.first;
  $('#where').textContent = `event ${count(number)} of ${count(verdict.events || last() + run.first)}, ${seconds(run.time[selected])} s`;
  $('#spoken').textContent = `Event ${number}: ${brief(run.words[selected])}`;
  document.querySelectorAll('.finding').forEach((button, i) => button.setAttribute('aria-current', allFindings[i] === findingsOf(selected)[0]));
  drawList(); drawState(); reveal();
  const isSecond = property && findings.find(f => f.at === selected)?.property !== property;
  remember('#event=' + number + (isSecond ? '&finding=' + encodeURIComponent(property) : ''));
}

// findingsOf returns the findings of an event, the chosen one first.
function findingsOf(at) {
  const isChosen = f => +(f.property === chosenProperty);
  return findings.filter(f => f.at === at).sort((a, b) => isChosen(b) - isChosen(a));
}

// step selects the next listed event in a direction, optionally of the same node.
function step(way, sameNode) {
  let row = rowOf(selected);
  const at = row => rows ? rows[row] : row;
  do row += way; while (sameNode && row >= 0 && row < listed() && run.node[at(row)] !== run.node[selected]);
  if (row >= 0 && row < listed()) select(at(row));
}

function listChanges(isFiltered) {
  endWelcome();
  rows = changes = null;
  if (isFiltered) changes = run.lines.map((_, at) => at).filter(at => run.matters[at]);
  select(selected);
}
