import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { browser, chooseInMenu, click, idle, openTab, pageURL, textOf, visit } from './driver.js';

after(() => browser.close());

/** Returns the steps that a Porcupine page describes, each with a link to it in the playground. */
function stagesOf(page, name) {
  const link = readFileSync(name.replace('.history.html', '.link'), 'utf8');
  return page.evaluate(([html, link]) => {
    const rows = new DOMParser().parseFromString(html, 'text/html').querySelectorAll('tr:has(.sentence)');
    return Array.from(rows, row => ({
      fragment: `${link}&at=${row.dataset.place}`,
      event: /\d+/.exec(row.querySelector('.event').textContent)[0],
      sentence: row.querySelector('.sentence').textContent,
    }));
  }, [/<table id="stages">.*?<\/table>/s.exec(readFileSync(name, 'utf8'))[0], link]);
}

test('Porcupine’s drawing is on the first screen of every page of the gallery', async t => {
  const page = await openTab(t, '');
  await page.setViewportSize({ width: 1280, height: 720 });
  for (const name of globSync('gallery/*.history.html')) {
    await page.goto(new URL(name, pageURL).href);
    const { y, height } = await page.locator('#canvas > svg').boundingBox();
    assert.ok(y + height <= 720, `${name}: the drawing ends at ${y + height}`);
  }
});

test('a reader gets from Porcupine’s page to the faulty handler, and tries another move', async t => {
  const page = await openTab(t, '');
  await page.goto(new URL('gallery/lowest-vote.history.html', pageURL).href);
  assert.match(await textOf(page, '#story .loss'), /^It is as if “.*” had never happened/);
  const [{ fragment }] = await stagesOf(page, 'gallery/lowest-vote.history.html');
  await page.goto(new URL(fragment, pageURL).href);
  await idle(page);
  assert.equal(await textOf(page, '#verdict'), '✗ not allowed by the Go specification');
  assert.match(await textOf(page, '#sources figcaption'), /^Go: Scout\.HandlePromise/);
  assert.match(await textOf(page, '#sources ins'), /BallotNum\.Less/);
  assert.match(await textOf(page, '#nodes'), /alice=\d+/);

  await click(page, '#hide-code');
  await click(page, '#undo');
  await chooseInMenu(page, 'N1', 'Crash');
  assert.equal(await page.locator('#checks .passed').count(), 3);
  await click(page, 'button:has-text("Back to the recording")');
  await click(page, '.chain button:has-text("Linearizability")');
  assert.equal(await page.locator('#calls .failed').count(), 1);
});

test('every history of the gallery has the same wrong step and the same wrong response', async t => {
  const page = await openTab(t, '');
  const names = globSync('gallery/*.history.html');
  assert.ok(names.length >= 21);
  for (const name of names) {
    await t.test(name, async () => {
      for (const { fragment, event, sentence } of await stagesOf(page, name)) {
        await visit(page, fragment);
        assert.equal(await textOf(page, '#notice-text'), '');
        assert.equal(await textOf(page, '.mismatch'), '');
        const plain = text => text.replace(/^Step \d+ |[“”]|the reading client.*/g, '');
        assert.equal(plain(await textOf(page, '#sentence')), plain(sentence));
        assert.match(await textOf(page, '#sentence'), new RegExp(`^Step ${event} `));
      }
      const [, output, input] = /<h1>.*? got “(.*?)” for “(.*?)”/.exec(readFileSync(name, 'utf8'));
      assert.match(await textOf(page, '#calls .failed'), new RegExp(`${input} → ${output} ✗`));
    });
  }
});

test('a counterexample of TLC breaks the same rule', async t => {
  const page = await openTab(t, 'counterexample.html');
  assert.equal(await textOf(page, '.mismatch'), '');
  assert.match(await textOf(page, '.chain'), /first goes wrong.*Agreement is broken/);
});

test('a recording that the page’s code does not repeat names the trace page', async t => {
  const page = await openTab(t, '');
  const [{ fragment }] = await stagesOf(page, 'gallery/S1.history.html');
  await visit(page, fragment.replace('bug=S1', 'bug=none'));
  assert.match(await textOf(page, '.mismatch'), /do not break Refinement.*trace page S1\.html/);
});
