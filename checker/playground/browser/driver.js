// Opens the page in Chromium, and operates it as a reader does. The script "check" has put the page,
// the check program, the scenarios and the other pages into the working directory.
import assert from 'node:assert/strict';
import { pathToFileURL } from 'node:url';
import { deflateSync } from 'node:zlib';
import { chromium } from 'playwright-core';

export const pageURL = pathToFileURL('playground.html').href;

export const SETUP = 'cluster 3 alpha=4\nbootstrap\n';
export const linkTo = (run, place = 'sandbox') =>
  `#${place}&release=15&run=${deflateSync(run).toString('base64url')}`;
export const catalogOf = page => page.locator('#catalog a').evaluateAll(links => links.map(link => link.hash));
export const pictureOf = page => textOf(page, '#nodes, #sentence, #votes, #messages, #calls, #checks');

export const browser = await chromium.launch({
  executablePath: process.env.CHROMIUM,
  args: ['--disable-gpu', '--disable-quic'],
});

// A snap has its own temporary directory. Without this probe, each test would fail and name no cause.
const probe = await browser.newPage();
await probe.goto(pathToFileURL('package.json').href, { timeout: 180_000 }).catch(async cause => {
  await browser.close();
  throw new Error(`chromium cannot read ${process.cwd()}: if it is a snap, set TMPDIR to a directory such as ~/tmp`,
    { cause });
});
await probe.close();

/** Opens a tab for a test, which fails if the page reports an error or makes a request. */
export async function openEmptyTab(t, options = {}) {
  const context = await browser.newContext({
    viewport: { width: 1360, height: 820 }, reducedMotion: 'reduce', offline: true, ...options,
  });
  context.setDefaultTimeout(180_000);
  const page = await context.newPage();
  const complaints = [];
  page.on('pageerror', error => complaints.push(error.stack));
  page.on('console', message => complaints.push(message.text()));
  page.on('request', request => /^(file|blob):/.test(request.url()) || complaints.push(request.url()));
  t.after(async () => {
    await context.close();
    assert.deepEqual(complaints, []);
  });
  return page;
}

/** Is like openEmptyTab, and opens the playground. */
export async function openTab(t, fragment, options = {}) {
  const page = await openEmptyTab(t, options);
  await page.goto(new URL(fragment, pageURL).href);
  await idle(page);
  return page;
}

export async function cpuMillis() {
  const { processInfo } = await (await browser.newBrowserCDPSession()).send('SystemInfo.getProcessInfo');
  return 1000 * processInfo.reduce((sum, { cpuTime }) => sum + cpuTime, 0);
}

export function idle(page) {
  return page.waitForSelector('body[aria-busy=false]', { state: 'attached' });
}

export async function click(page, selector) {
  await page.locator(selector).first().click();
  await idle(page);
}

/** Follows a link within the page. */
export async function visit(page, fragment) {
  await page.evaluate(fragment => new Promise(resolve => {
    history.replaceState(null, '', '#elsewhere');
    addEventListener('hashchange', resolve, { once: true });
    location.hash = fragment;
  }), fragment);
  await idle(page);
}

export async function chooseInMenu(page, node, label) {
  await page.click(`[data-node=${node}]`);
  await click(page, `#menu button:has-text("${label}")`);
}

export async function textOf(page, selector) {
  return (await page.locator(selector).allTextContents()).join('\n');
}

/** Presses the guide's main button, or its first answer, until it reports success. Returns how often. */
export async function clickThrough(page, afterEach = async () => {}) {
  let clicks = 0;
  for (; await page.locator('#guide .success').count() === 0; clicks++) {
    assert.equal(await page.locator('#guide .progress').count(), 1, await textOf(page, '#guide'));
    assert.ok(clicks < 60, 'the guide does not end');
    await click(page, '#guide .primary, #guide .choice');
    assert.equal(await textOf(page, '#notice-text'), '');
    await afterEach();
  }
  return clicks;
}

/**
 * Runs in the page. It clicks on random controls until each of count clicks has made one move, and
 * returns the milliseconds from each click until the page was laid out again.
 */
export async function makeRandomMoves({ seed, count }) {
  const random = n => {
    seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0;
    return Math.floor(seed / 2 ** 32 * n);
  };
  const all = selector => [...document.querySelectorAll(selector)];
  const pick = list => list[random(list.length)];
  const pickItem = (opener, pattern) => {
    opener.click();
    return pick(all('#menu button').filter(item => pattern.test(item.textContent)));
  };
  const pickControl = () => {
    const deliverable = all('#messages [data-key=deliver]:enabled');
    const pills = all('.pill:not([hidden], .suggested)'); // A click on what a lesson suggests opens no menu.
    const nodes = all('.node:not(.suggested)');
    const dice = random(100);
    if (all('#messages li').length > 25) return pick(deliverable) ?? pick(all('#messages [data-key=drop]'));
    if (dice < 62 && deliverable.length > 0) return pick(deliverable);
    if (dice < 68 && pills.length > 0) return pickItem(pick(pills), /./);
    if (dice < 74) return pick(all('.switch.cut'));
    if (dice < 82) return pickItem(pick(nodes), /Restart|Send “|Read|Retry/);
    if (dice < 92) return pickItem(pick(nodes), /Restart|Repeat|Ask|Check on|heartbeat/);
    return pickItem(pick(nodes), dice < 99 ? /^(?!.*lose the disk)/ : /./);
  };

  const times = [];
  while (times.length < count) {
    const control = pickControl();
    if (control) {
      const done = new Promise(resolve => {
        const observer = new MutationObserver(() => {
          if (document.body.ariaBusy === 'false') resolve(observer.disconnect());
        });
        observer.observe(document.body, { attributeFilter: ['aria-busy'] });
      });
      const start = performance.now();
      control.click();
      await done;
      document.body.getBoundingClientRect();
      times.push(performance.now() - start);
      if (!document.getElementById('notice').hidden) throw new Error(document.getElementById('notice').textContent);
    }
    document.querySelector('#menu:popover-open')?.hidePopover();
  }
  return times;
}
