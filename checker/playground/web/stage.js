// The picture of the cluster: nodes, links, and the messages between them. All of them are buttons.
import {
  advance, app, command, currentSteps, isCut, keyedMessages, move, nextAction, obstacleOf, shows,
} from './app.js';
import { progressOf } from './clock.js';
import { animates, byId, chip, colorOf, element, fill, withBallots } from './dom.js';
import { findFreePlace, placeNodes, pointOnWay } from './layout.js';
import { openMessageMenu, openNodeMenu } from './menus.js';

const MAX_PILLS = 36;
const MAX_FAILED_SEARCHES = 2; // for a free place; the picture is full by then
const CROWD = 5;
const NARROW = 340; // below this width, a message of the usual size does not fit beside a node
const OVERFLOW_NOTE = { x: 60, y: 26, width: 110, height: 44 };
const TRAVEL_MILLIS = 340;
const ROLE_SIGNS = { down: '✕ ', joining: '… ', learner: '', follower: '', deposed: '', candidate: '☆ ', leader: '★ ' };

/** @type {Map<string, {card: HTMLElement, box: Box}>} By the node's name. */
const cards = new Map();

/** @type {Map<string, {pill: HTMLElement, message: Message, rest?: Box}>} By the message's key. */
const pills = new Map();

/** What the picture was last drawn for. */
let drawn = { visit: 0, position: 0, width: 0, height: 0 };

/** @param {string} name */
function boxOf(name) {
  return /** @type {{box: Box}} */ (cards.get(name)).box;
}

/** @param {Point} point */
function translation({ x, y }) {
  return `translate(${x.toFixed(1)}px, ${y.toFixed(1)}px) translate(-50%, -50%)`;
}

export function drawStage() {
  const { clientWidth: width, clientHeight: height } = byId('stage');
  const isNewLayout = drawn.visit !== app.visit || drawn.width !== width || drawn.height !== height;
  const isNextMove = !isNewLayout && app.view.previous === drawn.position;
  drawn = { visit: app.visit, position: app.view.position, width, height };

  if (isNewLayout) layOut();
  app.view.nodes.forEach(drawNode);
  const taken = [...drawLinks(), ...Array.from(cards.values(), ({ box }) => box)];
  drawMessages(taken, isNextMove && animates() && !app.running);
}

function layOut() {
  const { width, height } = drawn;
  const { nodes } = app.view;
  const isSmall = width < 480 || height < 280 || nodes.length > 3;
  const size = isSmall ? { width: width < NARROW ? 100 : 112, height: 72 } : { width: 136, height: 84 };
  const margin = { x: size.width / 2 + Math.max(8, (width - 460) / 3), y: size.height / 2 + 14 };
  byId('stage').classList.toggle('small', isSmall);
  byId('stage').classList.toggle('narrow', width < NARROW);

  // If there is room, some stays free for the messages below the lowest link.
  cards.clear();
  placeNodes(nodes.length, width, height - (height > 340 ? 34 : 0), margin).forEach((point, i) => {
    const { name } = nodes[i];
    const click = () => nextAction()?.node === name ? advance() : openNodeMenu(card, app.view.nodes[i]);
    const card = element(`button.node.${colorOf(name)}`, { type: 'button', 'data-node': name, click });
    Object.assign(card.style, { width: `${size.width}px`, height: `${size.height}px`, transform: translation(point) });
    cards.set(name, { card, box: { ...point, ...size } });
  });
  byId('nodes').replaceChildren(...Array.from(cards.values(), ({ card }) => card));
  byId('pills').replaceChildren();
  pills.clear();
}

/** @param {ClusterNode} node */
function drawNode(node) {
  const { card } = /** @type {{card: HTMLElement}} */ (cards.get(node.name));
  card.dataset.role = node.role;
  card.classList.toggle('suggested', nextAction()?.node === node.name);
  card.classList.toggle('acting', app.view.position > app.view.start && currentSteps()[0].node === node.name);

  const promise = node.promised ? `promised ${node.promised}` : 'no promise';
  const own = node.role === 'candidate' ? `${node.promises} of ${node.majority} promises` : `ballot ${node.ballot}`;
  card.title = node.ballot && `Its own ballot is ${node.ballot}`;
  const hasState = node.role !== 'down' && node.role !== 'joining';
  fill(card,
    element('span.head', {},
      element('b', {}, node.name), ' ', element('span.role', {}, ROLE_SIGNS[node.role] + node.role)),
    node.ballot !== '' && element('span.own', {}, ...withBallots(own)),
    shows('promises') && element('span.promise', {}, ...withBallots(promise)),
    hasState && element('span.state', { title: node.state }, node.state));
}

/** Draws the links, and returns the places of their buttons. */
function drawLinks() {
  const names = [...cards.keys()];
  const links = names.flatMap((a, i) => names.slice(i + 1).map(b => {
    const [from, to] = [boxOf(a), boxOf(b)];
    const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2, width: 26, height: 26 };
    return { a, b, from, to, middle, cut: isCut(a, b) };
  }));

  fill(byId('links'), ...links.map(({ from, to, middle, cut }) => element(cut ? 'i.wire.cut' : 'i.wire', {
    style: `width: ${Math.hypot(to.x - from.x, to.y - from.y)}px; ` +
      `transform: ${translation(middle)} rotate(${Math.atan2(to.y - from.y, to.x - from.x)}rad)`,
  })));

  // A large cluster has too many links for a button on each. The nodes' menus have them all.
  const switchable = links.filter(({ cut }) => cut || shows('all') && names.length <= 3);
  fill(byId('switches'), ...switchable.map(({ a, b, middle, cut }) => {
    const label = `${cut ? 'Undo the cut of' : 'Cut'} the link between ${a} and ${b}`;
    return element(cut ? 'button.switch.cut' : 'button.switch', {
      type: 'button', title: label, 'aria-label': label, 'data-key': a + b, style: `transform: ${translation(middle)}`,
      click: () => command(`${cut ? 'heal' : 'cut'} ${a} ${b}`),
    }, cut ? 'cut' : '✂');
  }));
  return switchable.map(({ middle }) => middle);
}

/**
 * @param {Box[]} taken the places that messages must not cover
 * @param {boolean} animated whether the messages of the last move travel
 */
function drawMessages(taken, animated) {
  const suggested = nextAction()?.messages ?? [];
  const messages = keyedMessages();
  const hadFocus = byId('pills').contains(document.activeElement);

  let arrivals = 0;
  for (const [key, { pill, message }] of pills) {
    if (JSON.stringify(messages.get(key)) === JSON.stringify(message)) continue; // after an undo, IDs are used again
    pills.delete(key);
    if (animated) arrivals += animateDeparture(pill, message);
    else pill.remove();
  }

  // In a crowd, the latest messages get the best places, and the others are only in the list.
  const isCrowded = messages.size > CROWD && !app.running;
  if (isCrowded) {
    for (const shown of pills.values()) shown.rest = undefined;
    taken.push(OVERFLOW_NOTE);
  }
  taken.push(...Array.from(pills.values()).flatMap(({ rest }) => rest ?? []));
  let hidden = 0;
  for (const [key, message] of isCrowded ? [...messages].reverse() : messages) {
    const isNew = !pills.has(key);
    const isOutside = !cards.has(message.to); // a scenario may inject a message from any node, and get a response
    if (isOutside || isNew && pills.size >= MAX_PILLS) {
      hidden++;
      continue;
    }
    const shown = pills.get(key) ?? { pill: newPill(message), message, rest: undefined };
    pills.set(key, shown);
    shown.pill.classList.toggle('suggested', suggested.includes(message.id));
    shown.pill.classList.toggle('blocked', obstacleOf(message) !== '');
    if (app.running) continue;

    if (!shown.rest && hidden < MAX_FAILED_SEARCHES) {
      shown.rest = findRest(message, taken);
      if (shown.rest) taken.push(shown.rest);
    }
    shown.pill.hidden = !shown.rest;
    if (!shown.rest) {
      hidden++;
      continue;
    }
    shown.pill.style.transform = translation(shown.rest);
    if (isNew && animated) {
      shown.pill.animate([{ transform: `${translation(boxOf(message.from))} scale(.4)`, opacity: 0, offset: 0 }],
        { duration: TRAVEL_MILLIS, delay: arrivals ? TRAVEL_MILLIS : 0, easing: 'ease-out', fill: 'backwards' });
    }
  }

  moveMessages();
  byId('overflow').textContent = hidden ? `${hidden} more in the list` : '';
  byId('stage').classList.toggle('running', app.running);
  if (hadFocus && !document.activeElement?.matches('.pill:not([inert])')) {
    ([...pills.values()].find(({ pill }) => !pill.hidden)?.pill ?? byId('stage')).focus({ preventScroll: true });
  }
}

/**
 * @param {Message} message
 * @param {Box[]} taken
 */
function findRest({ from, to }, taken) {
  const size = byId('stage').classList.contains('small')
    ? { width: drawn.width < NARROW ? 94 : 108, height: 44 } : { width: 122, height: 48 };
  const point = pointOnWay(boxOf(from), boxOf(to), from === to ? 0.5 : 0.56, drawn.width / 2);
  return findFreePlace({ ...point, ...size }, taken, drawn.width, drawn.height);
}

/**
 * Returns the command that a message carries, or the votes that it reports.
 * @param {Message} message
 */
function cargoOf({ type, value, votes }) {
  if (value) return [chip(value)];
  if (type !== 'Promise') return [];
  if (votes.length === 1) return [chip(votes[0].value), ' ', ...withBallots(votes[0].ballot)];
  return [votes.length > 0 ? `votes in slots ${votes.map(vote => vote.slot).join(', ')}` : 'no votes'];
}

/** @param {Message} message */
function newPill(message) {
  const { id, type, from, to, slot, contents } = message;
  const angle = Math.atan2(boxOf(to).y - boxOf(from).y, boxOf(to).x - boxOf(from).x);
  const click = () => {
    const action = nextAction();
    return action?.messages.includes(id) ? move({ op: 'message', verb: action.verb, id })
      : openMessageMenu(pill, message);
  };
  const title = `${type} from ${from} to ${to}: ${contents}`;
  const pill = element(`button.pill.${colorOf(from)}`, { type: 'button', title, click },
    element('b', {}, `${type} `, ...withBallots(message.ballot)),
    element('span.cargo', {}, ...cargoOf(message)),
    element('span', {}, slot > 0 && (shows('slots') || slot > 1) && ` slot ${slot} ·`,
      from === to ? ' to itself' : ` ${from} to ${to} `,
      from !== to && element('i.arrow', { style: `rotate: ${angle}rad` })));
  byId('pills').append(pill);
  return pill;
}

/**
 * Moves a delivered message into its receiver, or lets a lost one fade. It returns 1 for the former.
 * @param {HTMLElement} pill
 * @param {Message} message
 */
function animateDeparture(pill, message) {
  const arrived = currentSteps()[0].node === message.to;
  const transform = arrived ? `${translation(boxOf(message.to))} scale(.4)` : `${pill.style.transform} scale(1.5)`;
  pill.inert = true;
  const departure = pill.animate([{ transform, opacity: 0 }], { duration: TRAVEL_MILLIS, easing: 'ease-in' });
  departure.onfinish = () => pill.remove();
  return arrived ? 1 : 0;
}

/** Puts the messages where the clock has them, while the cluster runs. */
export function moveMessages() {
  if (!app.running) return;
  for (const [key, { pill, message }] of pills) {
    const point = pointOnWay(boxOf(message.from), boxOf(message.to), progressOf(key), drawn.width / 2);
    pill.hidden = false;
    pill.style.transform = translation(point);
  }
}
