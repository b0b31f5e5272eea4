// The guide of a lesson: what has just happened, a prediction, and the next action.
import { app, openQuestion, restart } from './app.js';
import { button, content, element } from './dom.js';
import {
  actionBar, backButton, findingCard, heading, markCompleted, nextButton, playableChallenges, playableLessons,
  primary, progressBar, prose,
} from './sections.js';

/**
 * @param {Lesson} lesson
 * @returns {Section[]}
 */
export function lessonGuide(lesson) {
  const script = /** @type {Script} */ (app.script);
  const { guide, findings } = app.view;
  const top = [
    heading(`Lesson ${playableLessons.indexOf(lesson) + 1} of ${playableLessons.length} · ${lesson.group}`,
      lesson.title),
    script.broken && element('p.finding', {}, 'The code has been edited, and no longer does what this lesson says.'),
    ...lesson.bug ? [] : findings.map(findingCard),
  ];
  if (guide.route === 'foreign') {
    return [...top,
      element('p', {}, 'This run begins in another state than the lesson. You can explore it, or start the lesson.'),
      element('div.advance', {}, primary('Start the lesson', restart))];
  }
  if (guide.route !== 'on-path') return [...top, progressBar(script), ...actionBar('lesson')];
  return [...top, progressBar(script),
    ...guide.part < script.parts.length ? lessonPart(script) : lessonEnd(lesson, script)];
}

/**
 * @param {Script} script
 * @returns {Section[]}
 */
function lessonPart({ parts }) {
  const { guide, position, start } = app.view;
  const part = parts[guide.part];
  const answer = app.answers.get(guide.part);
  return [
    guide.intro !== '' && !answer && prose('p.intro', guide.intro),
    guide.outcome !== '' && !answer && prose('p.happened', guide.outcome),
    part.prose !== '' && prose('p.part', part.prose),
    answer && prose('p.asked', part.question),
    answer && element(`div.feedback.${answer.right ? 'right' : 'wrong'}`, { role: 'status' },
      prose('b', answer.right ? `✓ Right. ${answer.text}.` : `✗ You said: ${answer.text}.`),
      prose('p', answer.reason),
      !answer.right && prose('b', rightAnswer(part))),
    ...openQuestion() ? [questionBar(part)] : actionBar('lesson'),
    app.place.lesson === content.lessons[0] && position === start && element('p.dim.aside', {},
      'Press the button, or click what has a dotted outline in the picture. ' +
      'The nodes run the real Go code of a Paxos implementation.'),
  ];
}

/** @param {Part} part */
function rightAnswer({ choices }) {
  return `The right answer: ${choices.find(choice => choice.right)?.text}.`;
}

/** @param {Part} part */
function questionBar({ question, choices }) {
  const choose = (/** @type {Choice} */ choice) => () => {
    app.answers.set(app.view.guide.part, choice);
    app.draw();
  };
  return element('div.advance.question', { role: 'group', 'aria-label': 'Your prediction' },
    prose('p', question),
    ...choices.map(choice => element('button.choice', { type: 'button', click: choose(choice), 'data-key': 'primary' },
      prose('span', choice.text))));
}

/**
 * @param {Lesson} lesson
 * @param {Script} script
 * @returns {Section[]}
 */
function lessonEnd(lesson, script) {
  markCompleted(`#lesson=${lesson.id}`, view => view.guide.part === script.parts.length);
  const challenge = playableChallenges.find(({ id }) => id === lesson.challenge);
  return [
    element('div.success', {}, element('h3', {}, '✓ Lesson complete'), prose('p', script.outro)),
    element('div.advance', {},
      nextButton('lesson', playableLessons[playableLessons.indexOf(lesson) + 1]), backButton()),
    challenge && element('a.button', { href: `#challenge=${challenge.id}` }, `Challenge: ${challenge.title}`),
    button('Start over', restart, { class: 'link' }),
  ];
}
