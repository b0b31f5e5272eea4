// The table of ballots by acceptors for one slot, and the log, which has a column for each slot.
import { app, openQuestion, shows } from './app.js';
import { button, byId, chip, colorOf, counted, element, fill, withBallots } from './dom.js';

/** The slot that the reader has picked. It stays until the next move. */
let pickedSlot = { number: 0, run: '' };

function shownSlot() {
  const { slots, steps, run } = app.view;
  const numbered = (/** @type {number | undefined} */ number) => slots.find(slot => slot.number === number);
  if (!shows('slots')) return slots[0];
  const asked = /slot (\d+)/.exec(app.script?.parts[app.view.guide.part]?.question ?? '')?.[1];
  return (pickedSlot.run === run ? numbered(pickedSlot.number) : undefined) ?? numbered(Number(asked)) ??
    slots.find(slot => slot.decided.length > 1) ??
    numbered(steps.findLast(step => numbered(step.slot))?.slot) ?? slots[slots.length - 1];
}

export function drawSlots() {
  const slot = shownSlot();
  drawBallots(slot);
  drawSlotLog(slot);
}

/** @param {Slot} slot */
function drawBallots(slot) {
  const { nodes } = app.view;
  const rounds = slot.rounds.filter(round => round.value || shows('promises'));
  byId('grid-title').textContent = `Ballots and votes in slot ${slot.number}`;
  fill(byId('votes'),
    slot.omitted > 0 && element('small.dim', {}, `${counted(slot.omitted, 'earlier ballot')} chose nothing.`),
    element('table', {},
      element('tr', {}, element('th', { scope: 'col' }, 'Ballot'),
        ...nodes.map(({ name }) => element(`th.${colorOf(name)}`, { scope: 'col' }, name)),
        element('th', { scope: 'col' }, 'Votes')),
      ...rounds.map(round => element('tr', {},
        element('th', { scope: 'row' }, ...withBallots(round.ballot),
          round.value !== '' && round.votes === 0 && element('small', {}, 'for ', chip(round.value))),
        ...round.cells.map(cell => acceptorCell(cell, round)),
        tallyCell(round, slot))),
      rounds.length === 0 && element('tr', {},
        element('td.empty', { colspan: String(nodes.length + 2) }, element('small', {}, 'No votes yet.')))),
    !openQuestion() && slotOutcome(slot)); // it might give the answer away
}

/**
 * @param {Cell} cell
 * @param {Round} round
 */
function acceptorCell({ promised, reported, voted, uncounted, refused }, { value, chosen }) {
  const showsPromise = promised && shows('promises');
  const kind = voted ? (chosen && !uncounted ? 'chosen' : 'voted') : showsPromise || refused ? 'promised' : 'empty';
  return element(`td.${kind}`, {},
    showsPromise && element('small', {}, 'promised'),
    showsPromise && reported.value !== '' &&
      element('small.report', {}, 'reports its vote ', element('b', {}, reported.value),
        ' from ', ...withBallots(reported.ballot)),
    voted && !showsPromise && shows('promises') && element('small', {}, 'no promise'),
    voted && element('span.vote', {}, element('small', {}, 'voted '), chip(value)),
    uncounted && element('small.failed', {}, 'with a disk that has no vote'),
    refused && !voted && element('b.failed', {}, '✗ refused'));
}

/**
 * @param {Round} round
 * @param {Slot} slot
 */
function tallyCell({ value, votes, chosen, announced }, { majority, decided }) {
  if (!value) return element('td.tally', {}, element('small', {}, 'no proposal'));
  if (openQuestion() && !chosen) return element('td.tally', {}, element('small', {}, counted(votes, 'vote')));
  const isWrong = chosen ? decided.length > 1 : announced;
  return element(`td.tally.${isWrong ? 'conflict' : chosen ? 'won' : ''}`, {},
    element('b', {}, chosen ? 'chosen' : `${votes} of ${majority}`),
    element('small', {}, chosen ? counted(votes, 'vote')
      : announced ? 'too few, but the leader says chosen' : 'needed'));
}

/** @param {Slot} slot */
function slotOutcome({ decided, nodes, rounds }) {
  if (decided.length === 0) return element('p.outcome', {}, 'Nothing is chosen yet.');
  if (decided.length > 1) {
    return element('p.outcome.conflict', {}, element('b', {}, '✗ Two commands in one slot: '),
      ...decided.flatMap((value, i) => [i > 0 && ' and ', chip(value)]));
  }
  const informed = app.view.nodes.filter((_, i) => nodes[i].decision || nodes[i].executed).map(node => node.name);
  return element('p.outcome.won', {}, chip(decided[0]),
    element('b', {}, rounds.some(round => round.chosen) ? ' is chosen. ' : ' is declared chosen. '),
    informed.length > 0 ? `Known to ${informed.join(', ')}.` : 'No running node has the Decision.');
}

/** @param {Slot} shown */
function drawSlotLog(shown) {
  const { nodes, slots } = app.view;
  const header = (/** @type {Slot} */ { number }) => element('th', { scope: 'col' }, button(`Slot ${number}`, () => {
    pickedSlot = { number, run: app.view.run };
    drawSlots();
  }, { 'aria-pressed': String(number === shown.number), 'data-key': String(number), title: 'Show its ballots' }));
  fill(byId('slots'), element('table', {},
    element('tr', {}, element('th', { scope: 'row' }, 'Node'), ...slots.map(header)),
    ...nodes.map(({ name }, i) => element('tr', {},
      element(`th.${colorOf(name)}`, { scope: 'row' }, name), ...slots.map(slot => knownCell(slot.nodes[i]))))));
}

/** @param {Known} known */
function knownCell({ vote, decision, executed }) {
  if (decision || executed) {
    return element('td.chosen', {}, decision !== '' && chip(decision),
      element('small', {}, executed ? '✓ executed' : 'decided; must wait'));
  }
  if (!vote.value) return element('td.empty');
  return element('td.voted', {}, chip(vote.value), element('small', {}, 'vote ', ...withBallots(vote.ballot)));
}
