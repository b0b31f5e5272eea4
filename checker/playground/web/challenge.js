// The guide of a challenge, and that of the same moves without its bug.
import { app, open, restart, seek } from './app.js';
import { bugDiff } from './code.js';
import { button, counted, element } from './dom.js';
import { findBug } from './link.js';
import { stepName } from './panels.js';
import {
  actionBar, findingCard, heading, markCompleted, nextButton, playableChallenges, primary, progressBar, prose,
  readCompleted,
} from './sections.js';

/** The command after the reader's moves, when they are played without the bug. A link keeps it. */
const RECOVERY = '\nrecover';

/**
 * @param {Challenge} challenge
 * @param {Bug} bug
 * @returns {Section[]}
 */
export function challengeGuide(challenge, bug) {
  const script = /** @type {Script} */ (app.script);
  const { win, view: { findings, guide } } = app;
  const [, flaw = '', task = script.intro] = /^(.*\.) ([^.]*\.)$/.exec(script.intro) ?? [];
  const top = [
    heading(`Challenge · ${challenge.level} · bug ${bug.id}`, challenge.title),
    prose('p', flaw),
    !win && element('p.task', {}, element('b', {}, 'Your goal: '), task),
    !win && challenge.goal === 'Agreement' &&
      element('p.dim', {}, 'A command counts as decided once it is chosen, or a leader announces that it is.'),
  ];
  if (win) return [...top, ...challengeEnd(challenge, win), bugDiff(bug)];

  if (app.comparison) {
    top.push(element('p.finding', {}, 'That does not count: the same moves also fail without the bug.'));
  } else if (findings.length > 0 && findings.every(({ rule }) => rule !== challenge.goal)) {
    top.push(...findings.map(findingCard), element('p', {}, challenge.goal === 'Linearizability'
      ? 'That is not yet your goal: no client has got a response that a single machine could not have given.'
      : `That is not yet your goal, which is to break the rule ${challenge.goal}.`));
  }

  const isSolved = guide.route === 'on-path' && guide.part === script.parts.length;
  if (!app.guided || isSolved) return [...top, ...hints(script), bugDiff(bug)];
  return [...top, progressBar(script), guide.route === 'on-path' && prose('p.part', script.parts[guide.part].prose),
    ...actionBar('solution'), button('Hide the solution, and go on by myself', hideSolution), bugDiff(bug)];
}

function hideSolution() {
  app.guided = false;
  app.draw();
}

/**
 * @param {Script} script
 * @returns {Section[]}
 */
function hints({ parts, own }) {
  const showHint = () => {
    app.hints++;
    app.draw();
  };
  const showSolution = async () => {
    app.guided = await restart();
    app.draw();
  };
  return [
    app.hints === 0 && element('p.dim', {},
      'You are the network. Click a node to send it a command, crash it or make it lead. ' +
      'Messages wait until you deliver them, in any order, or drop them.'),
    !own && element('p.dim', {}, 'Here, even a node’s messages to itself wait for you.'),
    app.hints > 0 && element('ol.hints', {}, ...parts.slice(0, app.hints).map(part => prose('li', part.prose))),
    element('div.row', {},
      app.hints < parts.length && button(`Hint ${app.hints + 1} of ${parts.length}`, showHint, { 'data-key': 'hint' }),
      button('Show the solution', showSolution),
      button('Start over', restart)),
  ];
}

/**
 * @param {Challenge} challenge
 * @param {Win} win
 * @returns {Section[]}
 */
function challengeEnd(challenge, { run, position, goal, comparison }) {
  const fragment = `#challenge=${challenge.id}`;
  if (!app.guided) markCompleted(fragment, view => view.findings.some(({ rule }) => rule === challenge.goal));
  const isOwnWin = !app.guided && readCompleted().has(fragment);
  return [
    element('div.success', {}, element('h3', {}, isOwnWin ? '✓ You broke it' : '✓ That breaks it')),
    findingCard(goal),
    element('div.advance', {}, primary('Same moves, without the bug', () => open({
      challenge, run: run + RECOVERY, comparison,
    }))),
    differenceCard(comparison, position),
    element('div.row', {},
      app.view.position < position && button('Back to the last step', () => seek(() => position)),
      button('Start over', restart)),
  ];
}

/**
 * @param {Comparison} comparison
 * @param {number} moves the number of moves before the recovery
 */
function differenceCard({ position, with: faulty, without }, moves) {
  return position > 0 && element('div.difference', {},
    element('h3', {}, 'The two runs first differ ', position > moves ? 'after the faults end'
      : button(`at ${stepName(position)}`, () => seek(() => position), { class: 'link' })),
    element('p', {}, element('b.failed', {}, 'With the bug: '), prose('span', faulty)),
    element('p', {}, element('b.passed', {}, 'Without it: '), prose('span', without)));
}

/** Says which calls have a response at the end of the recovery, unless another step is shown. */
function describeRecovery() {
  if (app.view.run !== app.opened.run) return '';
  const unanswered = app.view.calls.filter(call => !call.ended);
  if (unanswered.length === 0) return ' After them, all faults end, and every call gets a response.';
  if (unanswered.some(call => !call.lost)) return ' After them, all faults end.';
  const clients = new Intl.ListFormat('en').format(unanswered.map(call => call.client || 'a reader'));
  return ` After them, all faults end. The only calls without a response are those that a crash has lost: ${clients} ` +
    'would have to retry.';
}

/**
 * The reader's moves on the code without the bug.
 * @param {Challenge} challenge
 * @returns {Section[]}
 */
export function comparisonGuide(challenge) {
  const { findings, spec, history } = app.view;
  const next = playableChallenges[playableChallenges.indexOf(challenge) + 1];
  const holds = findings.length === 0 && spec.state === 'passed' && history.state === 'passed';
  const { run = '', comparison } = app.place;
  const hasRecovery = run.endsWith(RECOVERY);
  const ownRun = hasRecovery ? run.slice(0, -RECOVERY.length) : run;
  const skipped = app.skipped > 0
    ? ` ${counted(app.skipped, 'step')} needed a message or timer that only the bug brings about.` : '';
  const recovery = hasRecovery ? describeRecovery() : '';
  const withBug = () => open({ challenge, bug: findBug(challenge.id), run: ownRun });
  return [
    heading('Challenge · the bug is off', challenge.title),
    holds && element('div.success', {}, element('h3', {}, '✓ The correct code holds'),
      element('p', {}, `The same moves break no rule.${recovery}${skipped}`)),
    ...findings.map(findingCard),
    comparison && differenceCard(comparison, ownRun.split('\n').length),
    element('div.advance', {}, nextButton('challenge', next)),
    button('Switch the bug on again', withBug),
  ];
}
