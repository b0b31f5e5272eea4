'use strict';
// Text descriptions of events.
const ballot = b => b && b.leader ? `(${b.n},${b.leader})` : 'none';
const seconds = time => (time / 1e9).toFixed(3);
const count = number => number.toLocaleString('en');
const some = (number, one, more = one + 's') => `${count(number)} ${number === 1 ? one : more}`;

function proposal(p, brief) {
  if (!p) return '';
  if (p.client_id) return brief ? request(p) : `${request(p)}@${p.caller} "${p.input}"`;
  return p.disk ? `admits disk ${p.disk} of ${p.caller}` : 'no-op';
}

// ranges writes 1–4,7 for the slots 1, 2, 3, 4 and 7.
function ranges(slots) {
  const sorted = slots.map(Number).sort((a, b) => a - b), parts = [];
  for (let i = 0, j; i < sorted.length; i = j + 1) {
    for (j = i; sorted[j + 1] === sorted[j] + 1;) j++;
    parts.push(i === j ? sorted[i] : `${sorted[i]}–${sorted[j]}`);
  }
  return parts.join(',');
}

// fieldsOf describes the distinguishing fields of a message or write.
function fieldsOf(f) {
  const parts = [];
  if (f.slot) parts.push('slot=' + f.slot);
  if (f.ballot_num) parts.push(ballot(f.ballot_num));
  if (f.preempted_by) parts.push('by ' + ballot(f.preempted_by));
  if (f.vote) parts.push(ballot(f.vote.ballot_num), proposal(f.vote.proposal, true));
  if (f.proposal) parts.push(proposal(f.proposal, true));
  if (f.accepted_proposals) parts.push(f.accepted_proposals.length ? 'with votes for slots ' + ranges(f.accepted_proposals.map(a => a.slot)) : 'without votes');
  if (f.disk) parts.push('disk=' + f.disk);
  if (f.decisions && f.decisions.length) parts.push('decisions ' + ranges(f.decisions.map(d => d.slot)));
  return parts.join(' ');
}

function sentence(e) {
  const m = e.message || messages.get(e.id), way = m && (m.from ? `${m.from}→${m.to} ${m.type}` : 'a message');
  if (e.message) return `${way} ${fieldsOf(m.fields)}`;
  if (e.timer) return `${e.node} timer: ${e.action}${e.timer.slot ? ' slot=' + e.timer.slot : ''}${e.timer.request ? ' ' + request(e.timer.request) : ''}`;
  if (e.command) return `${e.node} client ${e.action === 'Cancel' ? 'cancels' : 'calls'}: ${request(e.command)} "${e.command.input}"`;
  switch (e.action) {
    case 'Lose': return `${way} ${FATES[e.reason || e.text] || e.text || 'lost'}`;
    case 'Duplicate': return `${way} is duplicated`;
    case 'Start': return `${e.node} starts on disk ${e.durable.disk}, promised ${ballot(e.durable.ballot_num)}, checkpoint at slot ${e.durable.slot}`;
    case 'Crash': return `${e.node} crashes ${e.text || ''}`;
    case 'Wipe': return `${e.node} loses its disk`;
    case 'Fault': return `fault: ${e.text}`;
    case 'End': return `end, with ${some(e.in_flight.length, 'message')} in flight`;
  }
  return `${e.node || ''} ${e.action}`;
}

// effects lists what an event changed. was and is are the node's lane before and after it.
function effects(e, was, is, decided) {
  const list = decided.map(d => `decides slot ${d.slot}`), begins = e.action === 'Start';
  for (const answer of e.answers || []) list.push(`responds to ${request(answer)} "${answer.output}"`);
  if (e.action === 'Crash') return list;
  if (is.leads && !same(was.leads, is.leads)) list.push('now leads ' + ballot(is.leads));
  if (was.leads && !is.leads) list.push('is deposed');
  if (is.asks && !same(was.asks, is.asks)) list.push('campaigns with ' + ballot(is.asks));
  if (was.asks && !is.asks && !is.leads) list.push('stops campaigning');
  if (was.next && is.next && !is.leads && !same(was.next, is.next)) list.push('next ballot ' + ballot(is.next));
  if (!begins && is.promised && is.promised.leader && !same(was.promised, is.promised)) list.push('promises ' + ballot(is.promised));
  if (!begins && is.follows && is.follows !== was.follows) list.push('follows ' + is.follows);
  for (const write of e.writes || []) if (write.type === 'Voted') list.push(`votes in slot ${write.fields.slot}`);
  if (!begins && is.slot > Math.max(1, was.slot || 1)) list.push(`executes to slot ${is.slot - 1}`);
  return list;
}

// ---- HTML: everything that comes from the run is escaped

const escaped = text => String(text).replace(/[&<>"']/g, c => `&#${c.charCodeAt(0)};`);
const brief = text => String(text).replace(/[\w-]{50,}/g, long => long.slice(0, 6) + '…'); // signatures
const colourOf = n => `n${n === undefined || n < 0 ? 0 : 1 + n % 7}`;

// rich escapes a text, and colours the ballots in it by their owners.
const rich = text => escaped(brief(text)).replace(/\(\d+,(N\d+)\)/g, (b, owner) => `<span class="ballot" style="color:var(--${colourOf(run.row[owner])})">${b}</span>`);
const eventLink = at => `<button class="link" data-event="${at}">event ${count(at + run.first)}</button>`;
