// Opens each committed page, and each kind of page that the programs write. The script "check" has
// put them into the directories gallery and written.
import assert from 'node:assert/strict';
import { existsSync, globSync } from 'node:fs';
import { after, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { browser, openEmptyTab, textOf, visit } from './driver.js';

after(() => browser.close());

/** Opens an address, and waits until its page has finished loading. An error of the page ends the wait. */
async function load(page, address) {
  await page.goto('about:blank');
  const failure = Promise.withResolvers();
  const fail = problem => failure.reject(new Error(`${address}: ${problem.stack ?? problem.text()}`));
  page.on('pageerror', fail).on('console', fail);
  try {
    await Promise.race([failure.promise, page.goto(address).then(() => page.waitForFunction(isLoaded))]);
  } finally {
    page.off('pageerror', fail).off('console', fail);
  }
}

/** Runs in the page. The playground marks itself as busy, and the trace page says so in its headline. */
function isLoaded() {
  return document.body.ariaBusy !== 'true' && !document.querySelector('h1').textContent.startsWith('Reading the run');
}

/** Checks that a page shows its content, and that each of its links leads where it says. */
async function checkPage(t, path) {
  const page = await openEmptyTab(t);
  const address = pathToFileURL(path).href;
  await load(page, address);
  const content = page.locator('#canvas .history-rect, #list .event, #steps svg g, main > .invalid, #nodes .node');
  assert.ok(await content.count() > 0, 'the page draws nothing');

  for (const link of new Set(await page.locator('a[href]').evaluateAll(links => links.map(link => link.href)))) {
    const url = new URL(link);
    assert.ok(url.protocol === 'file:' && existsSync(url), `dead link: ${link}`);
    if (!url.hash) continue;
    if (link.startsWith(`${address}#`)) await visit(page, url.hash);
    else await load(page, link);
    assert.equal(await textOf(page, '#notice-text'), '', link);
    const event = /^#event=(\d+)/.exec(url.hash)?.[1];
    if (event) assert.match((await textOf(page, '#where')).replaceAll(',', ''), new RegExp(`^event ${event} of`));
  }
}

const gallery = globSync('gallery/*.html');
const written = globSync('written/**/*.html');

test('there are pages of each kind', () => {
  assert.ok(gallery.length >= 22 && gallery.includes('gallery/S1.html'));
  for (const kind of [/passed\/page/, /passed\/history/, /failed\/page/, /failed\/history/, /stuck\.html/,
    /stuck\.history/, /other-system/, /nodes\/[^.]*\.html/, /nodes\/.*\.calls/]) {
    assert.ok(written.some(path => kind.test(path)), `no page matches ${kind}`);
  }
});

for (const path of [...gallery, ...written, 'playground.html']) {
  test(`${path} opens, and has no dead link`, t => checkPage(t, path));
}

test('after a link and back, the trace page’s controls show what it applies', async t => {
  const page = await openEmptyTab(t);
  await load(page, pathToFileURL('written/failed/page.html').href);
  const allRows = await page.evaluate('listed()');
  await page.check('#changes');
  await page.fill('#query', 'slot 2');
  await page.press('#query', 'Enter');
  await page.click('#about a[href="history.html"]');
  await page.waitForSelector('#canvas svg');
  await page.goBack();
  await page.waitForSelector('body[data-ready]');
  assert.equal(await page.isChecked('#changes'), await page.evaluate('listed()') < allRows);
  assert.equal(await page.inputValue('#query') === '', await textOf(page, '#hits') === '');
});

test('both pages of the double spend name the injected bug, and the drawing shows its verdict', async t => {
  const page = await openEmptyTab(t, { viewport: { width: 1280, height: 720 } });
  await load(page, pathToFileURL('written/failed/page.html').href);
  assert.match(await textOf(page, 'h1'), /injected bug S1: .*line numbers refer to the code with the bug/);

  await load(page, pathToFileURL('written/failed/history.html').href);
  assert.match(await textOf(page, '#story'), /Injected bug S1/);
  const [marker, canvas] = await Promise.all(['#canvas text:text-is("not linearizable")', '#canvas'].map(
    selector => page.locator(selector).boundingBox()));
  assert.ok(marker.x + marker.width <= canvas.x + canvas.width);
});

test('a bar keeps its spaces, and its tooltip cites the file’s lines', async t => {
  const page = await openEmptyTab(t);
  await load(page, pathToFileURL('written/other-system.html').href);
  const widthOf = async text => (await page.locator('#canvas .history-text').evaluateAll(
    (labels, text) => labels.find(label => label.textContent === text).getComputedTextLength(), text));
  assert.ok(await widthOf('write "a  b" -> ok') > await widthOf('write "a b" -> ok'));
  await page.locator('.target-rect').first().hover();
  assert.match(await textOf(page, '.tooltip'), /called at browser\/other-system\.json:1\n/);
  assert.doesNotMatch(await textOf(page, '.tooltip'), /Call: /);
});
