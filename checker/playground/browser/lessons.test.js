import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import axe from 'axe-core';
import {
  browser, catalogOf, click, clickThrough, idle, makeRandomMoves, openTab, pictureOf, textOf, visit,
} from './driver.js';

after(() => browser.close());

/** Runs in the page. It returns the sentence and the actions that are covered, or off the screen. */
function findUnseen() {
  scrollTo(0, 0);
  return [...document.querySelectorAll('#sentence, #guide .primary, #guide .choice')].filter(part => {
    const { left, width, top, bottom } = part.getBoundingClientRect();
    return [top + 2, bottom - 2].some(y => !part.contains(document.elementFromPoint(left + width / 2, y)));
  }).map(part => part.textContent);
}

for (const viewport of [{ width: 1280, height: 620 }, { width: 390, height: 664 }]) {
  test(`every lesson ends, and shows each sentence with the next action at width ${viewport.width}`, async t => {
    const page = await openTab(t, '', { viewport });
    const lessons = await catalogOf(page);
    assert.equal(lessons.length, 14);
    for (const lesson of lessons) {
      await t.test(lesson, async () => {
        await visit(page, lesson);
        assert.deepEqual(await page.evaluate(findUnseen), []);
        await clickThrough(page, async () => {
          assert.equal(await textOf(page, '#verdict .failed, .finding'), '');
          assert.deepEqual(await page.evaluate(findUnseen), []);
        });
      });
    }
  });
}

test('the code of each step can stay open during a lesson', async t => {
  const page = await openTab(t, '#lesson=highest-vote', { viewport: { width: 1280, height: 620 } });
  await click(page, '#show-code');
  await clickThrough(page, async () => {
    assert.match(await textOf(page, '#sources'), /Go: .*func .*(TLA\+: .* ==|no operator)|No handler runs/s);
    assert.deepEqual(await page.evaluate(findUnseen), []);
  });
});

test('a lesson explains a wrong prediction, and leads back from a detour', async t => {
  const page = await openTab(t, '#lesson=command');
  const start = await pictureOf(page);
  await page.keyboard.press('PageDown');
  await idle(page);
  await click(page, '.choice:has-text("both")');
  assert.match(await textOf(page, '.feedback.wrong'), /You said.*one dead node.*One more vote/);

  const before = await pictureOf(page);
  await click(page, '[aria-label="Drop Accept from N1 to N2"]');
  await click(page, '[aria-label="Drop Accept from N1 to N3"]');
  assert.match(await textOf(page, '#sentence'), /Accept/);
  await click(page, '#guide .primary:has-text("Back to the lesson")');
  assert.equal(await pictureOf(page), before);
  await click(page, '#guide button:text-is("Back")');
  assert.equal(await pictureOf(page), start);
});

const LESSON_TEXT = '#guide :is(.intro, .happened, .part, .asked, .feedback, .choice, .success)';

test('a lesson goes on after two messages in the other order', async t => {
  const page = await openTab(t, '#lesson=command');
  while (!(await textOf(page, '#guide .primary')).includes('Decision')) {
    await click(page, '#guide .primary, #guide .choice');
  }
  await click(page, '[aria-label="Deliver Decision from N1 to N3"]');
  assert.equal(await textOf(page, LESSON_TEXT), '');
  assert.equal(await textOf(page, '#guide .primary'), 'Deliver N1’s Decision to N2');
  await click(page, '[aria-label="Deliver Decision from N1 to N2"]');
  assert.match(await textOf(page, '#guide .success'), /Lesson complete/);
});

test('no lesson speaks after a random detour, and its button leads back', async t => {
  const page = await openTab(t, '');
  for (const [n, lesson] of (await catalogOf(page)).entries()) {
    await t.test(lesson, async () => {
      await visit(page, lesson);
      for (let round = 1; round <= 2; round++) {
        for (let i = 0; i < (n + round) % 3 + 1; i++) await click(page, '#guide .primary, #guide .choice');

        // A random move may be one of the lesson's own.
        for (let moves = 0; !(await textOf(page, '#guide .task')).includes('You have left the lesson'); moves++) {
          assert.ok(moves < 60, 'no move leaves the lesson');
          await page.evaluate(makeRandomMoves, { seed: 100 * n + 10 * round + moves, count: 1 });
        }
        assert.equal(await textOf(page, LESSON_TEXT), '');
        await page.evaluate(makeRandomMoves, { seed: n, count: round });
        assert.equal(await textOf(page, LESSON_TEXT), '');

        await click(page, '#guide .primary:has-text("Back to the lesson")');
        assert.equal(await textOf(page, '#guide .task'), '');
      }
      await clickThrough(page);
    });
  }
});

for (const [colorScheme, width] of [['light', 1280], ['dark', 390]]) {
  test(`axe-core reports nothing in ${colorScheme} colors`, async t => {
    const page = await openTab(t, '#lesson=gaps', { colorScheme, viewport: { width, height: 2400 } });
    await page.evaluate(axe.source);
    const reports = [];
    const audit = async () => reports.push(...await page.evaluate(async () => {
      const { violations } = await window.axe.run({ rules: { 'label-content-name-mismatch': { enabled: true } } });
      return violations.flatMap(({ id, nodes }) => nodes.map(node => `${id}: ${node.html} ${node.failureSummary}`));
    }));

    await audit();
    for (let i = 0; i < 4; i++) await click(page, '#guide .primary, #guide .choice');
    await audit();
    await visit(page, '#challenge=lowest-vote');
    await click(page, '#guide button:has-text("Show the solution")');
    await clickThrough(page);
    await click(page, '#show-code');
    await audit();
    await click(page, '#hide-code');
    await visit(page, '#sandbox');
    await click(page, '.switch');
    await click(page, '[data-node=N1]');
    await audit();
    await page.keyboard.press('Escape');
    await click(page, '#show-article');
    assert.match(await textOf(page, '#article'), /Why it is safe/);
    await audit();
    assert.deepEqual(reports, []);
  });
}
