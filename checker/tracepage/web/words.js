'use strict';
// Text for the fields of a node's state. The events' sentences come with the page.
const ballot = b => b && b.leader ? `(${b.n},${b.leader})` : 'none';
const seconds = time => (time / 1e9).toFixed(3);
const count = number => number.toLocaleString('en');
const some = (number, one, more = one + 's') => `${count(number)} ${number === 1 ? one : more}`;

// proposal writes a proposal as the terminal does, with its disk in hexadecimal.
function proposal(p, brief) {
  if (!p) return '';
  if (p.client_id) return brief ? request(p) : `${request(p)}@${p.caller} ${JSON.stringify(p.input ?? '')}`;
  return p.disk ? `admit ${p.caller} disk ${BigInt(p.disk).toString(16)}` : p.caller ? `remove ${p.caller}` : 'no-op';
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

// fieldsOf describes the distinguishing fields of a write.
function fieldsOf(f) {
  const parts = [];
  if (f.slot) parts.push('slot=' + f.slot);
  if (f.ballot_num) parts.push(ballot(f.ballot_num));
  if (f.vote) parts.push(ballot(f.vote.ballot_num), proposal(f.vote.proposal, true));
  return parts.join(' ');
}

// ---- HTML: everything that comes from the run is escaped

const escaped = text => String(text).replace(/[&<>"']/g, c => `&#${c.charCodeAt(0)};`);
const brief = text => String(text).replace(/[\w-]{60,}/g, long => long.slice(0, 8) + '…'); // signatures, as abbrev.Tokens cuts them
const colourOf = n => `n${n === undefined || n < 0 ? 0 : 1 + n % 7}`;

// rich escapes a text, and colours the ballots in it by their owners.
const rich = text => escaped(brief(text)).replace(/\(\d+,(N\d+)\)/g, (b, owner) => `<span class="ballot" style="color:var(--${colourOf(run.row[owner])})">${b}</span>`);
const eventLink = at => `<button class="link" data-event="${at}">event ${count(at + run.first)}</button>`;
