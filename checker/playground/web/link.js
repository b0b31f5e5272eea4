// A place as the fragment of a URL, such as #challenge=S2&release=15&run=…. The run is its list of
// moves, deflated and in base64url.
import { content, truncate } from './dom.js';

/** The latest release that has changed what moves mean: Rules of package version. */
const RELEASE = 15;

const MAX_LINK_LENGTH = 200_000;
export const MAX_SCENARIO_BYTES = 4_000_000;

/** @param {Place} place */
export async function fragmentOf({ lesson, challenge, bug, run, failure, at, own }) {
  const fields = [lesson ? `lesson=${lesson.id}` : challenge ? `challenge=${challenge.id}` : 'sandbox'];
  if (challenge && !bug) fields.push('bug=none');
  if (!challenge && !lesson && bug) fields.push(`bug=${bug.id}`);
  if (failure) {
    fields.push(String(new URLSearchParams([['failure', failure.name], ['trace', failure.trace],
      ['events', failure.events.join('.')],
      ...failure.breaks.map(rule => ['breaks', rule]), ...failure.unchecked.map(rule => ['unchecked', rule])])));
  }
  if (at) fields.push(`at=${at}`);
  if (own !== undefined) fields.push(`own=${own}`);
  if (run) fields.push(`release=${RELEASE}`, `run=${await packRun(run)}`);
  return `#${fields.join('&')}`;
}

/**
 * Rejects if the fragment is malformed. An empty one is the first lesson.
 * @param {string} fragment
 * @returns {Promise<Place>}
 */
export async function placeOf(fragment) {
  if (fragment.length > MAX_LINK_LENGTH) {
    throw new Error(`it is longer than ${MAX_LINK_LENGTH.toLocaleString('en')} characters`);
  }
  const fields = new URLSearchParams(fragment.slice(1));
  if (fields.size === 0) return { lesson: content.lessons[0] };
  if (['lesson', 'challenge', 'sandbox'].filter(key => fields.has(key)).length !== 1) {
    throw new Error('it must name one lesson, one challenge or the sandbox');
  }

  const release = Number(fields.get('release') ?? RELEASE); // the first links had none
  if (!Number.isInteger(release) || release < 7 || release > RELEASE) {
    throw new Error('it needs the page of another release');
  }

  const lesson = findNamed(content.lessons, 'lesson', fields.get('lesson'));
  const challenge = findNamed(content.challenges, 'challenge', fields.get('challenge'));
  const named = fields.get('bug') === 'none' ? null : challenge?.id ?? fields.get('bug');
  const bug = findBug(lesson ? lesson.bug || null : named);
  const [packed, name] = [fields.get('run'), fields.get('failure')];
  const failure = name === null ? undefined : {
    name, trace: fields.get('trace') ?? '', unchecked: fields.getAll('unchecked'),
    breaks: fields.getAll('breaks').map(rule => rule === 'FreshReads' ? 'ReadsSeeAll' : rule), // as in older links
    events: fields.get('events')?.match(/\d+/g)?.map(Number) ?? [],
  };
  const { at, own } = viewOf(fields);
  if (packed === null) return { lesson, challenge, bug, failure, at, own };
  return { lesson, challenge, bug, failure, at, own, run: await unpackRun(packed) };
}

/**
 * Returns the position that is shown, and whether a node's messages to itself arrive at once.
 * @param {URLSearchParams} fields
 */
export function viewOf(fields) {
  return { at: fields.get('at') ?? undefined, own: fields.has('own') ? fields.get('own') === 'true' : undefined };
}

/** @param {string | null | undefined} id */
export function findBug(id) {
  return findNamed(content.bugs ?? [], 'bug', id);
}

/**
 * @template {{id: string}} T
 * @param {T[]} list
 * @param {string} kind
 * @param {string | null | undefined} id
 */
function findNamed(list, kind, id) {
  if (id === null || id === undefined) return undefined;
  const found = list.find(item => item.id === id);
  if (!found) throw new Error(`this page has no ${kind} “${truncate(id, 40)}”`);
  return found;
}

/** @param {string} run */
async function packRun(run) {
  const deflated = new Blob([run]).stream().pipeThrough(new CompressionStream('deflate'));
  const bytes = new Uint8Array(await new Response(deflated).arrayBuffer());
  const base64 = btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''));
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}

/** @param {string} packed */
async function unpackRun(packed) {
  let run = '';
  try {
    const bytes = Uint8Array.from(atob(packed.replaceAll('-', '+').replaceAll('_', '/')), c => c.charCodeAt(0));
    const inflated = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('deflate'));
    const reader = inflated.pipeThrough(new TextDecoderStream()).getReader();

    // A short link can inflate to gigabytes, so it is read piece by piece.
    while (run.length <= MAX_SCENARIO_BYTES) {
      const { done, value } = await reader.read();
      if (done) return run;
      run += value;
    }
    await reader.cancel();
  } catch {
    throw new Error('its run is damaged or cut off');
  }
  throw new Error(`its run is larger than ${MAX_SCENARIO_BYTES / 1e6} MB`);
}
