// The menus of a node and of a message.
import { app, command, isCut, move, obstacleOf, sendCommand, shows, suggestedInput, suggestedQuery } from './app.js';
import { button, byId, colorOf, element, withBallots } from './dom.js';

const MESSAGE_MEANINGS = /** @type {Record<string, string | undefined>} */ ({
  Propose: 'Asks the leader to get a command decided.',
  Prepare: 'Phase 1: asks for a promise not to vote in lower ballots.',
  Promise: 'Gives that promise, and reports the sender’s votes.',
  Accept: 'Phase 2: asks for a vote.',
  Accepted: 'Confirms a vote.',
  Preempted: 'Refuses, because the sender has promised a higher ballot.',
  Decision: 'Announces what a slot has decided.',
  Active: 'The leader’s heartbeat.',
  Stalled: 'Reports that the sender sees no progress.',
  Join: 'Asks to join the cluster.',
  Welcome: 'Carries a snapshot of the state.',
  Ask: 'Asks how far the receiver has voted, for a read.',
  Told: 'Says how far the sender has voted.',
});

/**
 * Opens the menu beside an element.
 * @param {HTMLElement} anchor
 * @param {...(HTMLElement | false)} children
 */
function openMenu(anchor, ...children) {
  const menu = byId('menu');
  menu.replaceChildren(...children.filter(child => child !== false));
  menu.showPopover();

  const beside = anchor.getBoundingClientRect();
  const { clientWidth, clientHeight } = document.documentElement;
  const fitsRight = beside.right + menu.offsetWidth + 16 < clientWidth;
  const left = fitsRight ? beside.right + 8 : beside.left - menu.offsetWidth - 8;
  menu.style.left = `${Math.max(8, left)}px`;
  menu.style.top = `${Math.max(8, Math.min(beside.top, clientHeight - menu.offsetHeight - 8))}px`;
  /** @type {HTMLElement | null} */ (menu.querySelector('button:enabled'))?.focus();
}

/**
 * @param {string} label
 * @param {() => unknown} action
 */
function item(label, action) {
  return button(label, () => {
    byId('menu').hidePopover();
    action();
  });
}

/**
 * @param {string} title
 * @param {...(HTMLElement | false)} items
 */
function group(title, ...items) {
  return items.some(Boolean) && element('div.group', { role: 'group', 'aria-label': title },
    element('h4', {}, title), ...items);
}

/**
 * @param {HTMLElement} anchor
 * @param {Message} message
 */
export function openMessageMenu(anchor, message) {
  const { id, type, from, to, contents } = message;
  const obstacle = obstacleOf(message);
  const apply = (/** @type {string} */ verb) => () => move({ op: 'message', verb, id });
  openMenu(anchor,
    element('h3', {}, `${type} from ${from} to ${from === to ? 'itself' : to}`),
    element('p.dim', {}, MESSAGE_MEANINGS[type]),
    contents !== '' && element('p', {}, ...withBallots(contents)),
    obstacle !== '' && element('p', {}, `It cannot arrive while ${obstacle}.`),
    element('div.row', {},
      !obstacle && item('Deliver', apply('deliver')),
      item('Drop', apply('drop')),
      item('Duplicate', apply('duplicate'))));
}

/**
 * @param {HTMLElement} anchor
 * @param {ClusterNode} node
 */
export function openNodeMenu(anchor, node) {
  const { name } = node;
  const title = element(`h3.${colorOf(name)}`, {}, `${name}: ${node.role}`);
  const play = (/** @type {string} */ label, /** @type {string} */ line) => item(label, () => command(line));
  if (node.role === 'down') {
    openMenu(anchor, title, group('Faults', play('Restart', `start ${name}`)));
    return;
  }

  const input = suggestedInput();
  const retries = app.view.calls.filter(call => call.retry && (call.lost || call.node !== name)).slice(-3);
  const others = app.view.nodes.map(other => other.name).filter(other => other !== name);
  const timers = [...new Map(node.timers.map(timer => [timer.label, timer])).values()]
    .sort((a, b) => a.label.localeCompare(b.label));
  const mayWipe = app.place.challenge ? app.place.challenge.id === 'S2-wiped' : shows('disks');
  openMenu(anchor, title,
    node.follows !== '' && node.follows !== name && element('p.dim', {}, `It believes that ${node.follows} leads.`),
    group('Clients',
      item(`Send “${input}”`, () => sendCommand(name, input)),
      shows('reads') && node.canRead && play(`Read “${suggestedQuery()}”`, `read ${name} "${suggestedQuery()}"`),
      ...retries.map(call => play(`Retry ${call.client}’s “${call.input}” here`, `invoke ${name} ${call.retry}`))),
    group('Leadership', node.canLead && play('Try to lead', `campaign ${name} now`)),
    group('Faults',
      play('Crash', `crash ${name}`),
      mayWipe && play('Crash and lose the disk', `wipe ${name}`),
      ...others.map(other => shows('all') && (isCut(name, other)
        ? play(`Heal the link to ${other}`, `heal ${name} ${other}`)
        : play(`Cut the link to ${other}`, `cut ${name} ${other}`)))),
    shows('timers') && group('Fire a timer',
      ...timers.map(({ id, label }) => item(label, () => move({ op: 'timer', id })))));
}
