// The column that says what to do: in a lesson, in a challenge, or in the sandbox.
import { app } from './app.js';
import { challengeGuide, comparisonGuide } from './challenge.js';
import { byId, element, fill } from './dom.js';
import { lessonGuide } from './lesson.js';
import { failureGuide, sandboxGuide } from './sandbox.js';
import { playableChallenges, playableLessons, readCompleted } from './sections.js';

export function drawGuide() {
  const { lesson, challenge, bug, failure } = app.place;
  let sections;
  if (lesson) sections = lessonGuide(lesson);
  else if (challenge) sections = bug ? challengeGuide(challenge, bug) : comparisonGuide(challenge);
  else sections = failure ? failureGuide(failure) : sandboxGuide();

  // The listeners of a section depend on the place, so fill must not keep one of an earlier visit.
  for (const section of sections) if (section) section.dataset.visit = String(app.visit);
  fill(byId('guide'), ...sections);
  drawCatalog();
}

/** The title of the guide's success or finding at the last call of placeGuide. */
let lastNews = '';

/**
 * Makes room for the bars that a phone has at its bottom, and scrolls to a new success or finding,
 * which the reader would miss while working further down. It needs the other panels to be drawn.
 */
export function placeGuide() {
  for (const [name, selector] of [['--bar', '.advance'], ['--step', '#step']]) {
    const bar = /** @type {HTMLElement | null} */ (document.querySelector(selector));
    document.documentElement.style.setProperty(name, `${bar?.offsetHeight ?? 0}px`);
  }

  const card = byId('guide').querySelector('.success, .finding');
  const news = card?.firstChild?.textContent ?? '';
  if (news !== lastNews) card?.scrollIntoView({ block: 'nearest' });
  lastNews = news;
}

function drawCatalog() {
  const { lesson, challenge } = app.place;
  const completed = readCompleted();
  /** @type {(Lesson | Challenge)[]} */
  const items = lesson ? playableLessons : playableChallenges;
  const entry = (/** @type {Lesson | Challenge} */ item) => {
    const href = `#${lesson ? 'lesson' : 'challenge'}=${item.id}`;
    const note = completed.has(href) ? '✓ done' : 'level' in item && item.level;
    return element('li', {},
      element('a', { href, 'aria-current': item === (lesson ?? challenge) && 'page', 'data-key': href },
        element('span', {}, item.title), element('small', {}, note)));
  };
  const entries = () => [...Map.groupBy(items, item => item.group)].flatMap(([group, members]) =>
    [element('h3', {}, group), element('ol', {}, ...members.map(entry))]);
  byId('catalog').hidden = !lesson && !challenge;
  byId('catalog-title').textContent = lesson ? 'Lessons' : 'Challenges';
  if (lesson || challenge) fill(byId('catalog-list'), ...entries());

  const unfinished = playableLessons.find(({ id }) => !completed.has(`#lesson=${id}`)) ?? playableLessons[0];
  byId('tab-lessons').setAttribute('href', `#lesson=${unfinished.id}`);
  byId('tab-lessons').ariaCurrent = lesson ? 'page' : null;
  byId('tab-challenges').ariaCurrent = challenge ? 'page' : null;
  byId('tab-challenges').hidden = playableChallenges.length === 0;
  byId('tab-challenges').setAttribute('href', `#challenge=${playableChallenges[0]?.id}`);
  byId('tab-sandbox').ariaCurrent = lesson || challenge ? null : 'page';
}
