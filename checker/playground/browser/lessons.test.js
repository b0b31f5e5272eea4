import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import axe from 'axe-core';
import {
  browser, catalogOf, chooseInMenu, click, clickThrough, idle, makeRandomMoves, openTab, pictureOf, textOf, visit,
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

test('a lesson explains a wrong prediction, and leads back from a dead end', async t => {
  const page = await openTab(t, '#lesson=command');
  const start = await pictureOf(page);
  await page.keyboard.press('PageDown');
  await idle(page);
  await click(page, '.choice:has-text("both")');
  assert.match(await textOf(page, '.feedback.wrong'), /You said.*one dead node.*One more vote/);

  await click(page, '[aria-label="Drop Accept from N1 to N2"]');
  const before = await pictureOf(page);
  await click(page, '[aria-label="Drop Accept from N1 to N3"]');
  await click(page, '#guide .primary:has-text("Back to the lesson")');
  assert.equal(await pictureOf(page), before);
  for (let i = 0; i < 2; i++) await click(page, '#guide button:text-is("Back")');
  assert.equal(await pictureOf(page), start);
});

// Package session tests this for the lessons on the correct code.
test('the lesson without phase 1 ends in another order', async t => {
  const page = await openTab(t, '#lesson=one-phase');
  await chooseInMenu(page, 'N3', 'Try to lead');
  await click(page, '.pill.suggested');
  await click(page, '.pill.suggested');
  await chooseInMenu(page, 'N1', 'Crash');
  assert.equal(await clickThrough(page), 5);
  assert.match(await textOf(page, '#votes'), /Two commands in one slot/);
});

test('the lesson without phase 1 ends after random detours', async t => {
  const page = await openTab(t, '');
  for (let seed = 1; seed <= 8; seed++) {
    await visit(page, '#lesson=one-phase');
    for (let i = 0; i < seed % 4 * 2; i++) await click(page, '#guide .primary, #guide .choice');
    await page.evaluate(makeRandomMoves, { seed, count: 4 });
    await clickThrough(page);
  }
});

test('after a detour, the guide leaves out a question that no longer fits', async t => {
  const page = await openTab(t, '#lesson=collision');
  await click(page, '#guide .primary');
  await click(page, '[aria-label="Deliver Propose from N2 to N1"]');
  await click(page, '#guide .primary');
  assert.match(await textOf(page, '#guide'), /Your route differs/);
  assert.equal(await textOf(page, '.choice, .happened'), '');
  await clickThrough(page);
});

const deliver = (page, message) => click(page, `[aria-label="Deliver ${message}"]`);

async function pressUntil(page, text) {
  for (let i = 0; !(await textOf(page, '#guide')).includes(text); i++) {
    assert.ok(i < 20, `the guide never says ${text}`);
    await click(page, '#guide .primary, #guide .choice');
  }
}

// Each detour makes a sentence false.
for (const [lesson, sentence, detour] of [
  ['catchup', /What is x at N3|Right\. x=0/, async page => {
    await pressUntil(page, 'What is x at N3');
    await click(page, '#messages li:has-text("slot 1 is") [data-key=deliver]');
  }],
  ['highest-vote', /has only its own vote so far/, page => deliver(page, 'Accept from N1 to N2')],
  ['unpromised', /nobody has voted/, page => deliver(page, 'Accept from N1 to N3')],
  ['duel', /its Accept is on the way/, page => deliver(page, 'Accept from N1 to N2')],
  ['command', /N1 is the leader/, async page => {
    await chooseInMenu(page, 'N2', 'Try to lead');
    await deliver(page, 'Prepare from N2 to N1');
  }],
  ['read', /N3 has missed all of that|May N3 respond/, async page => {
    await chooseInMenu(page, 'N3', 'Send “');
    const next = '#messages [data-key=deliver]';
    while (await page.locator(next).count() > 0) await click(page, next);
  }],
  ['learner', /The cluster stopped/, async page => {
    await pressUntil(page, 'Restart N3');
    await chooseInMenu(page, 'N1', 'Restart');
    await clickThrough(page);
  }],
]) {
  test(`after a detour, the lesson ${lesson} says nothing false, and ends`, async t => {
    const page = await openTab(t, `#lesson=${lesson}`);
    await detour(page);
    assert.doesNotMatch(await textOf(page, '#guide'), sentence);
    await clickThrough(page);
  });
}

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
