// Opens each committed page, and each kind of page that the programs write. The script "check" has
// put them into the directories gallery and written.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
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
  const [marker, canvas] = await Promise.all(['#canvas .history-text:text-is("not linearizable")', '#canvas'].map(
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

/** Checks operations with a violation, and opens their page. Those without times follow each other. */
async function openViolation(t, operations) {
  const lines = operations.map((o, i) => JSON.stringify({ process: i % 3, call: 20 * i, return: 20 * i + 10, ...o }));
  writeFileSync('long.json', lines.join('\n'));
  const { status, stderr } = spawnSync('./check', ['history', '--html', 'long.html', 'long.json']);
  assert.equal(status, 1, String(stderr));
  const page = await openEmptyTab(t, { viewport: { width: 1280, height: 720 } });
  await load(page, pathToFileURL('long.html').href);
  return page;
}

/** Runs in the page. It returns the texts of the operations, if each is within its bar and the window's width. */
function visibleLabels() {
  return [...document.querySelectorAll('#canvas .history-rect')].map(bar => {
    const text = document.createRange();
    text.selectNodeContents(bar.nextElementSibling.firstElementChild ?? bar.nextElementSibling);
    const [outer, inner] = [bar.getBoundingClientRect(), text.getBoundingClientRect()];
    const isInside = outer.left <= inner.left && inner.right <= outer.right && inner.bottom <= outer.bottom;
    return isInside && outer.left > 0 && outer.right <= innerWidth ? text.toString() : 'hidden';
  });
}

const filler = 'lorem ipsum '.repeat(116);
for (const [kind, valueOf] of Object.entries({
  'sentences': word => `The order of the customer has left the warehouse, and its state is ${word}`,
  'objects': word => ({ id: 4711, name: 'Alice Example', email: 'alice@example.com', city: 'Amsterdam', plan: 'premium',
    status: word, updated: '2026-03-01T10:00:00Z' }),
  'long texts': word => `${filler}${word} ${filler}`,
  'wide characters': word => `${'家族👨‍👩‍👧‍👦で'.repeat(200)}${word}`,
  'markup': word => `${'</script><img src=x onerror=console.log(1)>'.repeat(9)}${word}<script>console.log(2)</script>`,
})) {
  test(`a stale read of ${kind} fits into the window, and shows the difference`, async t => {
    const [old, latest] = ['OLD', 'NEW'].map(valueOf);
    const page = await openViolation(t,
      [{ f: 'write', value: old }, { f: 'write', value: latest }, { f: 'read', result: old }]);
    assert.match((await page.evaluate(visibleLabels)).join('\n'), /^write .*OLD.*\nwrite .*NEW.*\nread .*OLD.*$/);
    assert.match(await textOf(page, '#story .wrong'), /got .*OLD.* expected .*NEW/);
    for (const target of await page.locator('.target-rect').all()) {
      await target.hover();
      assert.match(await textOf(page, '.tooltip'), /OLD|NEW/);
      assert.equal(await page.locator('img').count(), 0);
    }
  });
}

test('six operations with a long key and long values fit into the window', async t => {
  const key = 'tenant/7f3c9a1e-2b44-4c1d-9e55-0a6b8d2f1c77/users';
  const value = i => `${filler}version ${i} ${filler}`;
  const changes = [1, 2, 3, 4].map(i => ({ f: 'cas', key, value: [value(i), value(i + 1)] }));
  const page = await openViolation(t,
    [{ f: 'write', key, value: value(1) }, ...changes, { f: 'read', key, result: value(4) }]);
  const labels = await page.evaluate(visibleLabels);
  assert.deepEqual(labels.map(label => label.includes(key)), Array(6).fill(true));
  assert.ok(await page.locator('#canvas').evaluate(canvas => canvas.scrollWidth <= canvas.clientWidth));
});

test('a stale read among many concurrent writes is on the first screen with all of them', async t => {
  const address = { city: 'Bonn', street: 'Main Street 12' };
  const value = i => ({ address, balance: 97 * i, name: 'Alice Example', revision: i });
  const write = (i, times) => ({ f: 'write', value: value(i), ...times });
  const concurrent = [2, 3, 4, 5, 6, 7].map(i => write(i, { process: i, call: 50 + i, return: 90 + i }));
  const page = await openViolation(t,
    [write(0), write(1), ...concurrent, { f: 'read', result: value(0), process: 8, call: 60, return: 70 }]);
  const labels = await page.evaluate(visibleLabels);
  assert.ok(labels.length > 6 && !labels.includes('hidden'), labels.join('\n'));
  const { y, height } = await page.locator('#canvas > svg').boundingBox();
  assert.ok(y + height <= 720.5, `the drawing ends at ${y + height}`);
});

/** Searches the trace page, and returns the sentences that it finds. */
async function search(page, query) {
  await page.fill('#query', query);
  await page.press('#query', 'Enter');
  return page.evaluate('search.hits.map(at => run.words[at])');
}

test('the trace page tells and finds a read with its client, command and response', async t => {
  const page = await openEmptyTab(t);
  await load(page, pathToFileURL('written/reads/page.html').href);
  const history = readFileSync('written/reads/history.ndjson', 'utf8').trim().split('\n').map(line => JSON.parse(line));
  const responses = history.filter(e => e.before);
  assert.ok(responses.length > 20);
  for (const { client, seq, node, output } of responses.filter((_, i) => i % 8 === 0)) {
    const { input } = history.find(e => e.event === 'call' && e.client === client && e.seq === seq);
    const found = (await search(page, `c${client}#${seq}`)).join('\n');
    assert.match(found, new RegExp(`^${node} begins a read of .*“${input}” for client c${client}\\b`, 'm'));
    assert.match(found, new RegExp(`tells ${node} that it has no votes`));
    assert.ok(found.includes(`client c${client} gets “${output}” for “${input}”`), found);
  }

  const hits = await search(page, '"get x"');
  assert.ok(hits.some(sentence => sentence.includes('begins a read of')));
  await page.check('#changes');
  await page.reload();
  await page.waitForSelector('body[data-ready]');
  assert.equal(await textOf(page, '#hits'), `${hits.length} found`);
  assert.ok(await page.isChecked('#changes'));
});

test('the trace page finds the end of a long value', async t => {
  const value = `${'long.'.repeat(24)}needle`;
  writeFileSync('long.txt', ['# A long value.', 'cluster 3', 'machine kv "kv 1"', 'bootstrap',
    `invoke N1 c1#1 "put x ${value}"`, 'settle', 'read N2 "get x"', 'settle', '----', ''].join('\n'));
  const { status, stderr } = spawnSync('./check', ['play', '--out', 'long', 'long.txt']);
  assert.equal(status, 0, String(stderr));
  const page = await openEmptyTab(t);
  await load(page, pathToFileURL('long/page.html').href);
  const found = (await search(page, 'needle')).join('\n');
  assert.match(found, /takes “put x long\..*…” from client c1/);
  assert.match(found, /gets “ok long\..*…” for “get x”/);
  assert.doesNotMatch(found, /heartbeat|promise/);
});
