'use strict';
// The selected event, and the state of the nodes after it: a table of fields and nodes, with changes marked.

// Each row has a label, the field name that verdicts use, and a function that returns a string or a
// table of strings.
const each = (table, write) => Object.fromEntries(Object.entries(table || {}).map(([key, value]) => [key, write(value)]));
const ROWS = [
  ['promised', 'acceptor', s => s.acceptor ? ballot(s.acceptor.ballot_num) : 'does not vote'],
  ['accepted', 'acceptor.accepted', s => each(s.acceptor && s.acceptor.accepted, v => `${v.ballot_num?.leader ? ballot(v.ballot_num) : '(no ballot)'} ${proposal(v.proposal, true)}`)],
  ['campaigns', 'scout', s => s.scout ? `${ballot(s.scout.ballot_num)}, promised by ${(s.scout.promised || []).join(' ') || 'nobody'}` : 'no'],
  ['leads', 'leader', s => s.leader ? (s.leader.active ? 'yes, ' : 'no, next ') + ballot(s.leader.ballot_num) : 'no'],
  ['proposes', 'leader.proposals', s => each(s.leader && s.leader.proposals, p => proposal(p, true))],
  ['awaits votes', 'commanders', s => each(s.commanders, c => `${ballot(c.ballot_num)}, accepted by ${c.accepted.join(' ') || 'nobody'}`)],
  ['follows', 'replica.leader', s => s.replica ? s.replica.leader || 'nobody' : ''],
  ['executes next', 'replica.slot', s => s.replica ? `slot ${s.replica.slot}` : ''],
  ['proposes next', 'replica.next_slot', s => s.replica ? `slot ${s.replica.next_slot}` : ''],
  ['pending', 'replica.proposals', s => each(s.replica && s.replica.proposals, p => proposal(p, true))],
  ['decided', 'replica.decisions', s => each(s.replica && s.replica.decisions, p => proposal(p, true))],
  ['last response', 'replica.sessions', s => each(s.replica && s.replica.sessions, a => `#${a.seq} ${JSON.stringify(a.output)}`)],
  ['voters', 'replica.voters', s => s.replica ? Object.keys(s.replica.voters || {}).join(' ') : ''],
  ['decided (joining)', 'bootstrap', s => each(s.bootstrap && s.bootstrap.decisions, p => proposal(p, true))],
  ['bootstraps with', 'seed', s => s.seed ? Object.keys(s.seed.disks || {}).join(' ') : ''],
  ['open requests', 'requesters', s => each(s.requesters, r => r.input)],
];

const unchanged = (a, b) => JSON.stringify(a) === JSON.stringify(b);
const empty = value => value === '' || typeof value === 'object' && !Object.keys(value).length;

// drawState describes the selected event: why it is wrong, the state after it, its cause and its
// effects.
function drawState() {
  const e = parse(run.lines[selected]), here = findingsOf(selected);
  const source = verdict.trace ? `line ${selected + run.first + 1} of ${escaped(verdict.trace)}` : 'as the trace records it';
  $('#state').innerHTML = here.map(reasons).join('') +
    `<h2>Event ${count(selected + run.first)} · ${seconds(e.time)} s · ${rich(run.words[selected])}</h2>` +
    stateTable(here.find(f => f.property === 'Refinement')) + messageLists(e) +
    `<details><summary class="dim">the event, ${source}</summary><pre>${escaped(JSON.stringify(e, null, 1))}</pre></details>`;
}

// valueLines shows the first lines of a finding's values.
function valueLines(f, limit) {
  const lines = f.values || [], rest = lines.length > limit ? `<span class="dim">${lines.length - limit} more lines are beside the event below</span>` : '';
  return lines.slice(0, limit).map(line => `<code class="value">${escaped(line)}</code>`).join('') + rest;
}

function reasons(f) {
  const rows = [], value = brief(f.expected) === brief(f.found) ? escaped : rich; // they differ in what brief omits
  if (f.received) rows.push(['received', `<code>${rich(f.received)}</code>`]);
  if (f.field) rows.push(['expected', `<code>${escaped(f.field)} = ${value(f.expected)}</code>`], ['found', `<code>${escaped(f.field)} = ${value(f.found)}</code>`]);
  else if (f.invariant) rows.push(['rule', rich(f.expected)], ['found', rich(f.found)]);
  if (f.invariant) rows.push(['cause', 'The specification takes this step too, and the mistake may lie in an earlier step.']);
  for (const key of ['code', 'stack', 'helpers']) if (f[key]) rows.push([key, f[key].map(place => `<code>${escaped(place)}</code>`).join('<br>')]);
  const later = consequences();
  if (later) rows.push(['and then', later]);
  return `<div class="why"><strong>${escaped(f.label)}</strong> ${rich(f.text)}${valueLines(f, Infinity)}<dl>${rows.map(([name, text]) => `<dt>${name}</dt><dd>${text}</dd>`).join('')}</dl></div>`;
}

// consequences lists the next events at the same node that change who leads.
function consequences() {
  const list = [];
  for (let at = selected + 1; at <= last() && list.length < 3; at++) {
    if (run.node[at] === run.node[selected] && (/now leads|to promise ballot|gives up|steps down/.test(run.words[at]) || run.action[at] === 'Crash')) {
      list.push(`${eventLink(at)} ${rich(run.words[at])}`);
    }
  }
  return list.join('<br>');
}

// nodesShown returns all nodes or, if there are more than seven, those involved in the event.
function nodesShown() {
  const all = run.nodes.map((_, n) => n);
  if (all.length <= 7) return all;
  const near = new Set([run.node[selected], ...related(selected).flatMap(c => [run.row[c.message.from], run.row[c.message.to]])]);
  const some = all.filter(n => near.has(n)).slice(0, 7);
  return some.length ? some : all.slice(0, 7);
}

function stateTable(finding) {
  const after = statesAfter(selected), before = selected ? statesAfter(selected - 1) : run.first > 1 ? JSON.parse(snapshots[0]) : after.map(() => ({ down: true, idle: true }));
  const shown = nodesShown(), value = (state, read) => state.down ? '' : read(state), field = finding && finding.field || '';
  const wrongRow = ROWS.filter(row => field.startsWith(row[1])).sort((a, b) => b[1].length - a[1].length)[0];
  const head = shown.map(n => `<th scope="col" style="color:var(--${colourOf(n)})">${run.nodes[n]}${after[n].idle ? ' (not started)' : after[n].down ? ' (down)' : ''}</th>`);
  const body = ROWS.map(row => {
    const [name, , read] = row, cells = shown.map(n => [value(after[n], read), value(before[n], read)]);
    if (row !== wrongRow && cells.every(([is, was]) => empty(is) && empty(was))) return '';
    return `<tr><th scope="row">${name}</th>` + cells.map(([is, was], i) => {
      const here = shown[i] === run.node[selected], wrong = here && row === wrongRow;
      const classes = [here && 'here', !after[shown[i]].down && !unchanged(is, was) && 'changed', wrong && 'wrong'].filter(c => c).join(' ');
      return `<td class="${classes}">${cell(is, was)}${wrong ? `<span class="expected">expected ${escaped(field)} = ${rich(finding.expected)}</span>` : ''}</td>`;
    }).join('') + '</tr>';
  });
  return `<table><thead><tr><th>state after</th>${head.join('')}</tr></thead><tbody>${body.join('')}</tbody></table>`;
}

// cell shows a value and, struck out, the previous one. In a table, changed entries come first.
function cell(is, was) {
  if (typeof is === 'string' && typeof was === 'string') return (is !== was && was ? `<del>${rich(was)}</del>` : '') + rich(is);
  if (typeof is === 'string') is = {};
  if (typeof was === 'string') was = {};
  const keys = [...new Set([...Object.keys(was), ...Object.keys(is)])], changed = keys.filter(k => is[k] !== was[k]), kept = keys.filter(k => is[k] === was[k]);
  const lines = changed.slice(-4).map(k => (k in was ? `<del>${escaped(k)}: ${rich(was[k])}</del>` : '') + (k in is ? `<b>${escaped(k)}:</b> ${rich(is[k])}<br>` : ''));
  if (changed.length > 4) lines.unshift(`${changed.length} changed, the last:<br>`);
  if (kept.length <= 3) lines.push(...kept.map(k => `${escaped(k)}: ${rich(is[k])}<br>`));
  else lines.push(`<span class="dim">${changed.length ? 'and ' : ''}${/^\d+$/.test(kept[0]) ? ranges(kept) : escaped(kept.join(' '))}</span>`);
  return lines.join('');
}

function messageLists(e) {
  const copies = related(selected), came = copies.filter(c => c.end === selected && c.message.sent !== selected), went = copies.filter(c => c.message.sent === selected);
  const part = (title, items) => items.length ? `<h3>${title}</h3><ul>${items.map(item => `<li>${item}</li>`).join('')}</ul>` : '';
  const cause = ({ message }) => message.sent < 0 ? `${escaped(message.type)} was sent before the first event of this page`
    : `${escaped(message.type)} was sent at ${eventLink(message.sent)}: ${rich(run.words[message.sent])}`;
  const sent = ({ message, end, fate }) => `${escaped(message.type)} to ${message.to}: ${escaped(fate)}${end === selected ? '' : ', ' + eventLink(end)}` +
    (fate === 'arrived' ? ` — ${rich(run.words[end])}` : '');
  return part('Cause', came.length < 9 ? came.map(cause) : []) +
    part('Sent', went.map(sent)) +
    part('Written to disk first', (e.writes || []).map(w => `${escaped(w.type)} ${rich(fieldsOf(w.fields))}`));
}
