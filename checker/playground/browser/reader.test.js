// What the page keeps for its reader: the marks, the place, typed text, and the clients' commands.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { browser, chooseInMenu, click, clickThrough, idle, linkTo, openTab, pageURL, textOf, visit } from './driver.js';

after(() => browser.close());

const marksOf = page => page.locator('#catalog a:has(small:text-is("✓ done"))').evaluateAll(
  links => links.map(link => link.hash));

async function showSolution(page) {
  await click(page, '#guide button:has-text("Show the solution")');
  await clickThrough(page);
}

/** Returns the link to the run, once the address has it. */
async function linkOf(page) {
  await click(page, '#copy-link');
  await page.waitForSelector('#notice-text:has-text("link")');
  return page.url();
}

test('running clients retry the commands that a crash has lost, and go on', async t => {
  const page = await openTab(t, '#sandbox');
  await chooseInMenu(page, 'N1', 'Send');
  await chooseInMenu(page, 'N1', 'Send');
  await chooseInMenu(page, 'N1', 'Crash');
  await chooseInMenu(page, 'N1', 'Restart');
  await page.locator('#speed').press('End');
  await page.click('#run');
  for (const client of ['c1', 'c2', 'c3']) await page.waitForSelector(`#calls .answered:has-text("${client} at")`);
  await click(page, '#run');
  assert.equal(await page.locator('#checks .passed').count(), 3);
});

test('a lost command says so, and its own node can retry it', async t => {
  const page = await openTab(t, '#sandbox');
  await chooseInMenu(page, 'N2', 'Send');
  assert.doesNotMatch(await textOf(page, '#calls'), /lost/);
  await chooseInMenu(page, 'N2', 'Crash');
  await chooseInMenu(page, 'N2', 'Restart');
  assert.match(await textOf(page, '#calls'), /N2 has lost this call/);
  await chooseInMenu(page, 'N2', 'Retry');
  assert.doesNotMatch(await textOf(page, '#calls'), /lost/);
});

test('a lesson does not advise a retry of the commands that it loses', async t => {
  const page = await openTab(t, '#lesson=gaps');
  let calls = '';
  await clickThrough(page, async () => { calls += await textOf(page, '#calls'); });
  assert.match(calls, /N1 has lost this call/);
  assert.doesNotMatch(calls, /retry/);
});

test('a lesson has no running clients, and offers none', async t => {
  const page = await openTab(t, linkTo('cluster 5 alpha=4\nbootstrap\n', 'lesson=command'));
  assert.ok(await page.isVisible('#run'), 'a run with another setup has all controls');
  assert.ok(await page.isHidden('#busy-clients'));
});

test('the buttons of a challenge belong to the challenge that is shown', async t => {
  const page = await openTab(t, '#challenge=quorum-half');
  const title = await textOf(page, '#guide h2');
  await showSolution(page);
  const won = new URL(await linkOf(page)).hash;
  await visit(page, '#challenge=L18');
  await showSolution(page);
  await visit(page, won);
  await click(page, '#guide .primary:has-text("Same moves")');
  assert.equal(await textOf(page, '#guide h2'), title);
});

test('two tabs keep each other’s marks', async t => {
  const first = await openTab(t, '#lesson=command');
  const second = await first.context().newPage();
  await second.goto(`${pageURL}#lesson=election`);
  await idle(second);
  await clickThrough(first);
  await second.waitForFunction(() => Object.values(localStorage).includes('#lesson=command'));
  await clickThrough(second);
  await second.reload();
  await idle(second);
  assert.deepEqual((await marksOf(second)).sort(), ['#lesson=command', '#lesson=election']);
});

test('neither a solution nor a link earns a mark, but the reader’s own moves do', async t => {
  const page = await openTab(t, '#challenge=votes-ignored');
  await showSolution(page);
  await linkOf(page);
  await page.reload();
  await idle(page);
  assert.equal(await textOf(page, '#guide .success'), '✓ That breaks it');
  assert.deepEqual(await marksOf(page), []);

  await visit(page, '#challenge=votes-ignored');
  await chooseInMenu(page, 'N1', 'Crash');
  await chooseInMenu(page, 'N2', 'Try to lead');
  await click(page, '#settle');
  await chooseInMenu(page, 'N2', 'Send “add x 10”');
  await click(page, '#settle');
  assert.deepEqual(await marksOf(page), ['#challenge=votes-ignored']);

  await visit(page, '#lesson=command');
  await clickThrough(page);
  const stranger = await openTab(t, await linkOf(page));
  assert.match(await textOf(stranger, '#guide .success'), /Lesson complete/);
  assert.deepEqual(await marksOf(stranger), []);
});

for (const width of [320, 360]) {
  test(`the first lesson shows both Accepts, and fits a width of ${width}`, async t => {
    const page = await openTab(t, '#lesson=command', { viewport: { width, height: 640 } });
    await click(page, '#guide .primary');
    assert.equal(await page.locator('.pill:visible:has-text("Accept")').count(), 2);
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), width);
  });
}

test('a double click on an answer leaves its explanation on the page', async t => {
  const page = await openTab(t, '#lesson=command', { viewport: { width: 390, height: 664 } });
  await click(page, '#guide .primary');
  await page.locator('.choice').last().dblclick();
  await idle(page);
  assert.equal(await page.locator('.feedback').count(), 1);
});

test('the clients’ form reads what is typed, and keeps a command that a node cannot take', async t => {
  const page = await openTab(t, '#sandbox');
  await page.fill('#input', 'get y');
  await click(page, '#read');
  assert.match(await textOf(page, '#calls'), /get y/);

  await page.selectOption('#target', 'N2');
  await chooseInMenu(page, 'N2', 'Crash');
  assert.equal(await textOf(page, '#target :checked'), 'N2 (down)');
  await page.fill('#input', 'add z 7');
  await click(page, '#client button:text-is("Send")');
  assert.equal(await page.inputValue('#input'), 'add z 7');
});

test('a link keeps whether a node’s messages to itself arrive at once', async t => {
  const page = await openTab(t, '#sandbox');
  await click(page, '#own');
  assert.equal(await (await openTab(t, await linkOf(page))).isChecked('#own'), false);
});

test('a win stays while the reader looks at its steps, and ends with another move', async t => {
  const page = await openTab(t, '#challenge=votes-ignored');
  await showSolution(page);
  const win = await textOf(page, '.success, .finding, .difference');
  await click(page, '.difference button');
  assert.equal(await textOf(page, '.success, .finding, .difference'), win);
  await click(page, '#guide button:text-is("Back to the last step")');
  assert.match(await textOf(page, '#votes'), /Two commands in one slot/);
  await click(page, '.difference button');
  await chooseInMenu(page, 'N3', 'Crash');
  assert.equal(await textOf(page, '.success'), '');

  await visit(page, '#challenge=read-nobody');
  await showSolution(page);
  await click(page, '#guide button:text-is("Start over")');
  assert.match(await textOf(page, '#guide'), /Your goal/);
});

test('a challenge names a broken rule that is not its goal', async t => {
  const page = await openTab(t, '#challenge=read-nobody');
  await chooseInMenu(page, 'N2', 'Send');
  for (const message of ['Propose from N2 to N1', 'Accept from N1 to N2', 'Accepted from N2 to N1']) {
    await click(page, `[aria-label="Deliver ${message}"]`);
  }
  await chooseInMenu(page, 'N3', 'Read');
  assert.match(await textOf(page, '#guide'), /ReadsSeeAll is broken.*not yet your goal/);
});

/** Runs in the page. It reports whether the middle of an element is on the screen, and not covered. */
function isSeen(part) {
  const { x, y, width, height } = part.getBoundingClientRect();
  return part.contains(document.elementFromPoint(x + width / 2, y + height / 2));
}

test('on a phone, a win comes onto the screen', async t => {
  const page = await openTab(t, '#challenge=votes-ignored', { viewport: { width: 390, height: 664 } });
  await chooseInMenu(page, 'N1', 'Crash');
  await chooseInMenu(page, 'N2', 'Try to lead');
  await chooseInMenu(page, 'N2', 'Send “add x 10”');
  await click(page, '#settle');
  assert.ok(await page.locator('.success').evaluate(isSeen));
});

test('at a width of 320, the bars leave the last link free in every step of a lesson', async t => {
  const page = await openTab(t, '#lesson=gaps', { viewport: { width: 320, height: 640 } });
  await clickThrough(page, async () => {
    await page.evaluate(() => scrollTo(0, document.documentElement.scrollHeight));
    assert.ok(await page.locator('#catalog a').last().evaluate(isSeen));
  });
});

for (const viewport of [{ width: 1280, height: 720 }, { width: 390, height: 664 }]) {
  test(`at a width of ${viewport.width}, the code covers no stop of the Tab key`, async t => {
    const page = await openTab(t, '#challenge=S2', { viewport });
    await chooseInMenu(page, 'N2', 'Send');
    await click(page, '#show-code');
    await page.focus('#tab-lessons');
    while (!await page.locator('#hide-code').evaluate(last => last === document.activeElement)) {
      await page.keyboard.press('Tab');
      assert.equal(await page.evaluate(() => {
        const [stop, drawer] = [document.activeElement, document.getElementById('code')];
        const isOnBar = stop.id === 'show-code' && innerWidth < 760; // A phone's drawer takes the place of that bar.
        const isCovered = stop.getBoundingClientRect().top >= drawer.getBoundingClientRect().top;
        return isCovered && !isOnBar && !drawer.contains(stop) ? stop.outerHTML : '';
      }), '');
    }
  });
}

test('the table of ballots shows five nodes, and keeps the arrow keys', async t => {
  const run = 'cluster 5 alpha=4\nbootstrap clean\ncampaign N1 now\nsettle\ninvoke N1 c1#1 "add x 100"\n' +
    'deliver Propose\ndeliver Accept\ncampaign N2 now\nsettle';
  const page = await openTab(t, linkTo(run), { viewport: { width: 1280, height: 720 } });
  assert.ok(await page.locator('#votes').evaluate(table => table.scrollWidth <= table.clientWidth));
  const sentence = await textOf(page, '#sentence');
  await page.press('#votes', 'ArrowLeft');
  await idle(page);
  assert.equal(await textOf(page, '#sentence'), sentence);
});

test('a double click on Drop drops one message', async t => {
  const page = await openTab(t, '#lesson=command');
  await click(page, '#guide .primary');
  const drops = page.locator('#messages [data-key=drop]');
  await drops.first().click();
  await idle(page);
  await drops.first().dispatchEvent('click', { detail: 2 }); // the second click, after the list has moved up
  await idle(page);
  assert.equal(await drops.count(), 1);
});

test('a read at a node that crashes is lost, and is offered no retry', async t => {
  const page = await openTab(t, '#sandbox');
  await chooseInMenu(page, 'N2', 'Read');
  assert.match(await textOf(page, '#calls'), /no response yet$/);
  await chooseInMenu(page, 'N2', 'Crash');
  assert.match(await textOf(page, '#calls'), /no response N2 has lost this call\.$/);
  await page.click('[data-node=N1]');
  assert.doesNotMatch(await textOf(page, '#menu'), /Retry/);
});
