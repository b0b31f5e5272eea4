import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { after, test } from 'node:test';
import {
  SETUP, browser, catalogOf, chooseInMenu, click, clickThrough, cpuMillis, idle, linkTo, makeRandomMoves, openTab,
  pictureOf, textOf, visit,
} from './driver.js';

after(() => browser.close());

async function save(page, path) {
  const [download] = await Promise.all([page.waitForEvent('download'), page.click('#save')]);
  await download.saveAs(path);
  return readFileSync(path, 'utf8');
}

async function load(page, path) {
  await page.setInputFiles('#file', path);
  await idle(page);
}

test('the page has at most 5 MB', () => {
  assert.ok(statSync('playground.html').size <= 5e6);
});

test('every solution breaks the code with its bug, and not the correct code', async t => {
  const page = await openTab(t, '#challenge=S2');
  const challenges = await catalogOf(page);
  assert.equal(challenges.length, 18);
  for (const challenge of challenges) {
    await t.test(challenge, async () => {
      await visit(page, challenge);
      assert.equal(await page.locator('#checks .passed').count(), 3);
      await click(page, '#guide button:has-text("Hint 1")');
      assert.equal(await page.locator('.hints li').count(), 1);
      await click(page, '#guide button:has-text("Show the solution")');
      assert.ok(await clickThrough(page) > 0);
      assert.match(await textOf(page, '.finding'), /is broken at step \d+The rule: \w/);
      const [faulty, correct] = await page.locator('.difference p > span').allTextContents();
      assert.notEqual(faulty, correct);

      await click(page, '#guide .primary');
      assert.match(await textOf(page, '#guide'), /The correct code holds/);
      assert.equal(await page.locator('#checks .passed').count(), 3);
      assert.doesNotMatch(await textOf(page, '#calls'), /no response yet/);
      assert.match(await textOf(page, '.success'),
        await page.locator('#calls .waiting').count() > 0 ? /a crash has lost: c\d/ : /every call gets a response/);
    });
  }
});

test('a challenge about progress speaks in the conditional, and a reload keeps the reader’s run', async t => {
  const page = await openTab(t, '#challenge=L4');
  await click(page, '#guide button:has-text("Show the solution")');
  await clickThrough(page);
  assert.match(await textOf(page, '.finding'), /would not recover.*Even if all nodes were up.*would get no response/);
  const won = await pictureOf(page);

  await click(page, '#guide .primary');
  await page.waitForFunction(() => location.hash.includes('bug=none'));
  await page.reload();
  await idle(page);
  await click(page, '#guide button:has-text("Switch the bug on again")');
  assert.equal(await pictureOf(page), won);
});

test('a challenge can be won through the menus, and the page says what a client lost', async t => {
  const page = await openTab(t, '#challenge=votes-ignored');
  await page.click('.diff summary');
  await chooseInMenu(page, 'N1', 'Crash');
  assert.ok(await page.isVisible('.diff pre'));
  await chooseInMenu(page, 'N2', 'Try to lead');
  await click(page, '#settle');
  assert.match(await textOf(page, '#checks .failed'), /Go specification.*ReceivePromise/);
  await click(page, '#checks .failed button');
  await click(page, '#show-code');
  assert.match(await textOf(page, '#sources del'), /m\.AcceptedProposals\.Get\(slot\)/);
  await click(page, '#hide-code');
  await click(page, '#show-code');
  await page.keyboard.press('Escape');
  assert.ok(await page.evaluate(() => document.getElementById('code').hidden));

  await chooseInMenu(page, 'N2', 'Send “add x 10”');
  await click(page, '#settle');
  assert.match(await textOf(page, '#guide'), /You broke it.*Client c1 was told that add x 1 succeeded/);
  assert.match(await save(page, 'won.txt'), /check play --bug votes-ignored/);
  await load(page, 'won.txt');
  assert.match(await textOf(page, '#guide'), /Sandbox.*Agreement is broken/);
});

for (const [challenge, goBack] of Object.entries({
  'quorum-half': async page => { for (let i = 0; i < 3; i++) await click(page, '#undo'); },
  'lowest-vote': page => click(page, '.difference button'),
})) {
  test(`the file of the won challenge ${challenge} has the win, although an earlier step is shown`, async t => {
    const page = await openTab(t, `#challenge=${challenge}`);
    await click(page, '#guide button:has-text("Show the solution")');
    await clickThrough(page);
    const atTheEnd = await save(page, 'won.txt');
    await goBack(page);
    const shown = await textOf(page, '#nodes .state, #votes');
    assert.equal((await save(page, 'won.txt')).replace(/# The playground opens it .*\n/, ''), atTheEnd);

    await load(page, 'won.txt');
    assert.equal(await textOf(page, '#nodes .state, #votes'), shown);
    await page.locator('#position').press('End');
    await idle(page);
    assert.match(await textOf(page, '#guide'), /Agreement is broken/);
  });
}

test('a run that is replaced can be restored', async t => {
  const page = await openTab(t, linkTo(`${SETUP}invoke N1 c1#1 "add x 1"\nsettle`));
  const picture = await pictureOf(page);
  for (const bug of ['quorum-half', '']) {
    await page.selectOption('#bug', bug);
    await idle(page);
  }
  assert.equal(await pictureOf(page), picture);

  for (const replace of [() => click(page, '[data-key=size]'), () => visit(page, '#lesson=duel')]) {
    await replace();
    await click(page, '#restore');
    assert.equal(await pictureOf(page), picture);
  }

  await click(page, '#undo');
  await chooseInMenu(page, 'N2', 'Crash');
  await click(page, '#restore');
  await click(page, '#redo');
  assert.equal(await pictureOf(page), picture);
});

test('a challenge is not won by moves that also break the correct code', async t => {
  const forged = ['N1', 'N2'].map(node => `inject N3->${node} Accept slot=2 bal=(1,N3) noop`).join('\n');
  const run = `${SETUP}invoke N1 c1#1 "add x 1"\ndeliver Propose\ndeliver Accept\n${forged}`;
  const page = await openTab(t, linkTo(run, 'challenge=lowest-vote'));
  assert.match(await textOf(page, '#guide .finding, #guide .success'), /^That does not count/);
});

test('a link of an earlier release opens, and the page says if a move no longer applies', async t => {
  const runWith = slot => `${SETUP}invoke N2 c1#1 "add x 1"\ndeliver N2->N1 Propose slot=2\n` +
    `invoke N1 c2#1 "add x 10"\ndeliver N1->N1 Propose slot=${slot}`;
  const oldLink = slot => linkTo(runWith(slot)).replace('release=15', 'release=7');
  const page = await openTab(t, oldLink(2));
  assert.match(await textOf(page, '#notice-text'), /^Skipped 1 command that did not apply/);

  await visit(page, oldLink(3));
  assert.equal(await textOf(page, '#notice-text, #checks .failed'), '');
  assert.match(await textOf(page, '#sentence'), /vote for add x 10 in slot 3/);
  await page.waitForURL(/release=15&run=/);
});

test('1,000 random moves give the states of check play, and survive a link and a file', async t => {
  const page = await openTab(t, '#sandbox');
  await click(page, '#own');
  await page.evaluate(makeRandomMoves, { seed: 1, count: 1000 });
  assert.match(await textOf(page, '#sentence'), /^Step 1000 /);
  assert.equal(await page.locator('#checks .passed').count(), 3);

  // The scenario has the effects of each move in the browser, and ends with the state of each node.
  const saved = await save(page, 'random.txt');
  const played = execFileSync('./check', ['play', 'random.txt'], { encoding: 'utf8', maxBuffer: 1e8 });
  assert.equal(played, saved);
  const replicas = [...played.matchAll(/^(N\d) Replica slot=.* machine="(x=\d+)"/gm)];
  assert.ok(replicas.length > 0);
  for (const [, node, state] of replicas) assert.equal(await textOf(page, `[data-node=${node}] .state`), state);

  await click(page, '#own');
  const picture = await pictureOf(page);
  await page.waitForURL(/run=/);
  await page.click('#copy-link');
  await page.waitForSelector('#notice-text:has-text("link")');
  assert.equal(await pictureOf(await openTab(t, new URL(page.url()).hash)), picture);
  await visit(page, '#sandbox');
  await load(page, 'random.txt');
  assert.equal(await pictureOf(page), picture);
});

test('every scenario of the project loads', async t => {
  const page = await openTab(t, '#sandbox');
  const names = readdirSync('scenarios').filter(name => name.endsWith('.txt'));
  assert.ok(names.length > 40);
  for (const name of names) {
    await load(page, `scenarios/${name}`);
    assert.equal(await textOf(page, '#notice-text, #checks .failed'), '', name);
    assert.match(await textOf(page, '#sentence'), /^Steps? /, name);
  }
});

// It asserts nothing about the times, which depend on the machine.
test('benchmark: a move after 1,000 moves', { skip: process.env.CI ? 'CI runs no benchmark' : false }, async t => {
  const page = await openTab(t, '#sandbox');
  await click(page, '#own');
  await page.evaluate(makeRandomMoves, { seed: 2, count: 1000 });
  const cpuBefore = await cpuMillis();
  const times = (await page.evaluate(makeRandomMoves, { seed: 3, count: 200 })).sort((a, b) => a - b);
  t.diagnostic(`CPU of all the browser's processes: ${((await cpuMillis() - cpuBefore) / 200).toFixed(1)} ms per move`);
  t.diagnostic(`from click to layout: median ${times[100].toFixed(1)} ms, ` +
    `95th percentile ${times[190].toFixed(1)} ms, slowest ${times[199].toFixed(1)} ms`);
  assert.match(await textOf(page, '#sentence'), /^Step 1200 /);

  const cpuBeforeUndo = await cpuMillis();
  await click(page, '#undo');
  t.diagnostic(`undo, which replays the run: ${(await cpuMillis() - cpuBeforeUndo).toFixed(0)} ms of CPU`);
});

test('a malformed or huge link gets a clear message', async t => {
  const page = await openTab(t, '#sandbox&run=%%%');
  assert.match(await textOf(page, '#notice-text'), /This link cannot be opened: its run is damaged/);
  assert.match(await textOf(page, '#guide'), /Lesson 1/);

  for (const [fragment, message] of [
    ['#nonsense', /must name one lesson/],
    ['#sandbox&release=16', /page of another release/],
    ['#lesson=<b>', /no lesson “<b>”/],
    ['#sandbox&bug=constructor', /no bug “constructor”/],
    [linkTo(SETUP).slice(0, -6), /damaged or cut off/],
    [`#sandbox&run=${'A'.repeat(1e6)}`, /longer than 200,000 characters/],
    [linkTo(' '.repeat(1e8)), /larger than 4 MB/],
    [linkTo(`${SETUP}explode`), /line 3: unknown command "explode"/],
    [linkTo(SETUP + '2000 times fire N2 Heartbeat\n'.repeat(3)), /at most 5000 moves/],
    [linkTo('cluster 63'), /at most 7 nodes/],
  ]) {
    await visit(page, fragment);
    assert.match(await textOf(page, '#notice:visible'), message);
  }
  await click(page, '#guide .primary');
  assert.match(await textOf(page, '#sentence'), /^Steps 1–4 N1 takes/);
});

test('the text of a command stays text', async t => {
  const page = await openTab(t, '#sandbox');
  const markup = '<img/src/onerror=alert(1)>';
  for (const input of ['add <b>"\\</b> 1', markup]) {
    await page.fill('#input', input);
    await click(page, '#client button:text-is("Send")');
    assert.ok((await textOf(page, '#sentence')).includes(input));
    await click(page, '#settle');
  }
  for (const part of ['#votes', '#calls', '#log']) assert.ok((await textOf(page, part)).includes(markup), part);
  assert.equal(await textOf(page, '[data-node=N2] .state'), '<b>"\\</b>=1');

  writeFileSync('markup.txt', `# ${markup}\n\ncluster 3\n${markup}\n----\n`);
  await load(page, 'markup.txt');
  assert.ok((await textOf(page, '#notice-text')).includes(`line 4: unknown command "${markup}"`));
  assert.equal(await page.locator('img').count(), 0);
});

test('the cluster runs by itself, and replaces a leader that crashes', async t => {
  const page = await openTab(t, '#sandbox', { reducedMotion: 'no-preference' });
  await page.locator('#speed').press('End');
  await page.click('#run');
  await page.waitForSelector('#calls .answered');
  await page.click('[data-node=N1]');
  await page.click('#menu button:text-is("Crash")'); // a slow machine is never idle while the cluster runs
  await page.waitForSelector('.node[data-role=leader]:not([data-node=N1])');
  const state = await textOf(page, '[data-node=N2] .state');
  await page.waitForSelector(`[data-node=N2] .state:not(:text-is("${state}"))`);
  await click(page, '#run');
  assert.equal(await page.locator('#checks .passed').count(), 3);
});

test('a running cluster sends no command to a node whose crash is still pending', async t => {
  const page = await openTab(t, '#sandbox');
  await page.evaluate(() => { // The engine gets each request some frames late, as on a slow machine.
    const { postMessage } = Worker.prototype;
    Worker.prototype.postMessage = async function (request) {
      for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);
      postMessage.call(this, request);
    };
  });
  await page.click('[data-node=N2]'); // the first command would go to N2
  await page.locator('#menu button:text-is("Crash")').evaluate(crash => {
    crash.click();
    document.getElementById('run').click();
  });
  await page.waitForSelector('#calls .answered, #notice:not([hidden])');
  assert.equal(await textOf(page, '#notice-text'), '');
});

test('a handler that never returns is stopped, and the run goes on', async t => {
  const run = `${SETUP}invoke N2 c1#1 "add x 1"\ndrop Propose\ncrash N2\nstart N2\n` +
    '4 times fire N1 FollowTimeout\ndrop Stalled\nfire N1 Heartbeat\ndeliver Active N1->N1\ndrop Active\n' +
    'fire N1 CatchupTimeout\n';
  const page = await openTab(t, `${linkTo(run)}&bug=noop-loop`);
  await page.clock.install();
  await page.click('#settle');
  await page.clock.fastForward(21_000);
  await idle(page);
  assert.match(await textOf(page, '#notice-text'), /a handler may be in an endless loop/);
  await chooseInMenu(page, 'N3', 'Crash');
  assert.match(await textOf(page, '#sentence'), /N3 crashes/);
});

test('the keyboard alone suffices', async t => {
  const page = await openTab(t, '');
  const press = async key => {
    await page.keyboard.press(key);
    await idle(page);
  };
  const tabTo = async selector => {
    for (let i = 0; !await page.evaluate(s => document.activeElement.matches(s), selector); i++) {
      assert.ok(i < 60, `Tab does not reach ${selector}`);
      await page.keyboard.press('Tab');
    }
  };

  await tabTo('#guide .primary');
  for (let i = 0; await page.locator('.success').count() === 0; i++) {
    assert.ok(i < 20, 'the focus has left the main button');
    await press('Enter');
  }

  await visit(page, '#sandbox');
  await tabTo('[data-node=N2]');
  await press('Enter');
  await press('Enter');
  assert.match(await textOf(page, '#sentence'), /N2 takes add x 1/);
  await tabTo('.pill');
  for (let i = 0; i < 4; i++) await press('Enter');
  assert.match(await textOf(page, '#sentence'), /^Step 5 N2 promises/);
  await press('ArrowLeft');
  assert.match(await textOf(page, '#sentence'), /^Steps 2–4 /);
  await press('ArrowRight');
  assert.match(await textOf(page, '#sentence'), /^Step 5 /);
});

test('at the width of a phone, nothing sticks out and no message covers a node', async t => {
  const page = await openTab(t, '#lesson=highest-vote', { viewport: { width: 360, height: 740 }, colorScheme: 'dark' });
  const checkLayout = async () => assert.deepEqual(await page.evaluate(() => {
    const boxes = [...document.querySelectorAll('.node, .pill:not([hidden])')].map(e => e.getBoundingClientRect());
    const overlap = (a, b) => a !== b && a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
    return [document.documentElement.scrollWidth, boxes.some(a => boxes.some(b => overlap(a, b)))];
  }), [360, false]);

  await clickThrough(page, checkLayout);
  for (const fragment of ['#challenge=S1', linkTo('cluster 5\nbootstrap\nfire N1 Heartbeat')]) {
    await visit(page, fragment);
    await checkLayout();
  }
});
