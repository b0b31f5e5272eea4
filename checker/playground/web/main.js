// Connects the fixed controls, and opens the place that the address names.
import {
  advance, app, command, currentPlace, move, nextAction, open, redo, restoreRun, saveScenario, seek, sendCommand, shows,
  suggestedQuery, undo,
} from './app.js';
import { drawSlots } from './ballots.js';
import { keepTime, setRunning } from './clock.js';
import { drawCode, showCode } from './code.js';
import { byId, content, downloadRun, inputById, notify } from './dom.js';
import { drawGuide, placeGuide } from './guide.js';
import { MAX_SCENARIO_BYTES, findBug, fragmentOf, placeOf, viewOf } from './link.js';
import { drawPanels } from './panels.js';
import { drawStage, moveMessages } from './stage.js';
import { drawTime } from './time.js';

const CONTROLS_WITH_ARROW_KEYS = 'input, select, [tabindex="0"], #menu, dialog';

/** Begins the line of a saved run that has the fields "at" and "own" of a link. */
const VIEW_COMMENT = '# The playground opens it with ';

let addressTimer = 0;

/** The fragment that the page has last opened or written. */
let shownFragment = '';

app.draw = () => {
  document.body.classList.remove('loading');
  document.body.classList.toggle('lesson', Boolean(app.place.lesson));
  for (const part of /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('[data-needs]'))) {
    part.toggleAttribute('hidden', !shows(part.dataset.needs ?? ''));
  }
  drawStage(); // first, because it measures the page, which is slow after a change
  drawTime();
  drawGuide();
  drawSlots();
  drawPanels();
  drawCode();
  placeGuide();
  if (app.running) void keepTime(moveMessages);

  // Browsers limit how often a page may change its address.
  addressTimer ||= setTimeout(updateAddress, 400);
};

/** Makes the address a link to the current run. */
async function updateAddress() {
  addressTimer = 0;
  const visit = app.visit;
  const fragment = await fragmentOf(currentPlace());
  if (visit !== app.visit || location.hash !== shownFragment) return; // the reader is on the way elsewhere
  history.replaceState(null, '', fragment);
  shownFragment = location.hash;
}

async function openAddress() {
  const fragment = location.hash;
  const opened = await open(placeOf(fragment || content.home), 'This link cannot be opened');
  shownFragment = fragment;
  if (opened && app.place.at === 'cause') showCode(true);
  if (!opened && app.visit === 0) {
    const reason = byId('notice-text').textContent ?? '';
    if (await open({ lesson: content.lessons[0] }, 'The playground cannot start')) notify(reason, 'error');
  }
  scrollTo(0, 0);
}

async function copyLink() {
  await updateAddress();
  try {
    await navigator.clipboard.writeText(location.href);
    notify('A link to this run is in your clipboard.');
  } catch {
    notify('The address of this page is a link to this run. Copy it from the address bar.');
  }
}

async function saveFile() {
  if (app.place.lesson?.bug) {
    notify('Only this page has the code of this lesson, so check play could not play the file. Use Link instead.');
    return;
  }
  const scenario = await saveScenario();
  if (!scenario) return;
  const { at, own } = currentPlace();
  const fields = [at && `at=${at}`, own !== undefined && `own=${own}`].filter(Boolean).join('&');
  downloadRun(fields ? scenario.replace('\n', `\n${VIEW_COMMENT}${fields}\n`) : scenario);
  notify(`Saved as a scenario. Play it with: check play ${app.place.bug ? `--bug ${app.place.bug.id} ` : ''}run.txt`);
}

/**
 * @param {File} file
 * @returns {Promise<Place>}
 */
async function placeInFile(file) {
  if (file.size > MAX_SCENARIO_BYTES) throw new Error(`it is larger than ${MAX_SCENARIO_BYTES / 1e6} MB`);
  const run = await file.text();
  if (/^-- meta\.json --|^\{/m.test(run)) throw new Error(`open a recording with “check playground ${file.name}”`);
  const fields = new URLSearchParams(new RegExp(`^${VIEW_COMMENT}(\\S*)`, 'm').exec(run)?.[1]);
  return { ...viewOf(fields), run, bug: findBug(/^#.*\bcheck play --bug[ =](\S+)/.exec(run)?.[1]) };
}

function loadFile() {
  const [file] = inputById('file').files ?? [];
  if (file) void open(placeInFile(file), `${file.name} cannot be loaded`);
  inputById('file').value = '';
}

/**
 * Passes the client's text to a move. The text comes back if that fails, as at a node that is down.
 * @param {(node: string, text: string) => Promise<boolean>} submit
 */
async function submitInput(submit) {
  const input = inputById('input');
  const text = input.value;
  input.value = '';
  if (!await submit(inputById('target').value, text.trim())) input.value ||= text;
}

/** @param {KeyboardEvent} event */
function handleKey(event) {
  if (event.key === 'Escape' && !byId('code').hidden) showCode(false);

  const usesArrows = event.target instanceof Element && event.target.closest(CONTROLS_WITH_ARROW_KEYS);
  if (usesArrows || event.altKey || event.ctrlKey || event.metaKey || app.visit === 0) return;

  // A presenter's remote sends PageUp and PageDown.
  const key = app.guided ? { PageUp: 'ArrowLeft', PageDown: 'ArrowRight' }[event.key] ?? event.key : event.key;
  if (key !== event.key) event.preventDefault();
  if (key === 'ArrowLeft') void undo();
  if (key === 'ArrowRight') void (nextAction() ? advance() : redo());
}

/** @type {Record<string, () => unknown>} */
const clicks = {
  'undo': undo,
  'redo': redo,
  'run': () => setRunning(!app.running),
  'settle': () => command('settle'),
  'read': () => submitInput((node, text) => command(`read ${node} ${JSON.stringify(text || suggestedQuery())}`)),
  'own': () => move({ op: 'own', own: inputById('own').checked }),
  'restore': restoreRun,
  'show-article': () => /** @type {HTMLDialogElement} */ (byId('article')).showModal(),
  'show-code': () => showCode(Boolean(byId('code').hidden)),
  'hide-code': () => showCode(false),
  'copy-link': copyLink,
  'save': saveFile,
  'load': () => byId('file').click(),
  'show-about': () => /** @type {HTMLDialogElement} */ (byId('about')).showModal(),
  'dismiss': () => notify(),
};
for (const [id, click] of Object.entries(clicks)) byId(id).addEventListener('click', click);

byId('client').addEventListener('submit', event => {
  event.preventDefault();
  void submitInput((node, text) => sendCommand(node, text || inputById('input').placeholder));
});

// An answer and the next button replace each other, so a double click would hit both.
let lastClickWasAnswer = false;
byId('guide').addEventListener('click', event => {
  const isAnswer = event.target instanceof Element && event.target.closest('.choice') !== null;
  if (event.detail > 1 && (isAnswer || lastClickWasAnswer)) event.stopPropagation();
  else lastClickWasAnswer = isAnswer;
}, { capture: true });

// The next message takes the place of a dropped one, so a double click would drop both.
byId('messages').addEventListener('click', event => {
  if (event.detail > 1 && event.target instanceof Element && event.target.matches('[data-key=drop]')) {
    event.stopPropagation();
  }
}, { capture: true });

// Dragging the slider asks for more positions than can be replayed. Each task takes the latest.
let sliderIsQueued = false;
byId('position').addEventListener('input', () => {
  if (sliderIsQueued) return;
  sliderIsQueued = true;
  void seek(() => {
    sliderIsQueued = false;
    return inputById('position').valueAsNumber;
  });
});

byId('file').addEventListener('change', loadFile);
addEventListener('keydown', handleKey);
addEventListener('hashchange', openAddress);
addEventListener('storage', () => app.visit > 0 && app.draw()); // another tab has completed something
new ResizeObserver(() => app.visit > 0 && requestAnimationFrame(app.draw)).observe(byId('stage'));
void openAddress();
