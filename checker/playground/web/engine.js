// The connection to the Go program. It runs in a worker, because a bug or an edit may make a handler
// loop forever, and only a worker can be stopped.
import { byId, content } from './dom.js';

const STEP_TIMEOUT_SECONDS = 20;

async function unpackModule() {
  const packed = atob(byId('module').textContent ?? '');
  const bytes = new Uint8Array(packed.length).map((_, i) => packed.charCodeAt(i));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'))).arrayBuffer();
}

/**
 * Go writes an empty list as null. A reviver could replace those, but makes JSON.parse slow.
 * @param {Record<string, unknown>} parsed
 */
function replaceNulls(parsed) {
  for (const key of Object.keys(parsed)) {
    const value = parsed[key] ??= [];
    if (typeof value === 'object') replaceNulls(/** @type {Record<string, unknown>} */ (value));
  }
}

const wasmModule = unpackModule();
const workerURL = URL.createObjectURL(new Blob([content.worker], { type: 'text/javascript' }));

/** An Engine is the protocol with one bug, or none. It takes one request at a time. */
export class Engine {
  #worker = new Worker(workerURL);
  #started = false;
  stopped = false;

  /** @param {Bug | undefined} bug */
  constructor(bug) {
    this.bug = bug;
  }

  /**
   * Rejects if the program has failed, and the engine is then stopped.
   * @param {EngineRequest} request
   * @returns {Promise<EngineResponse>}
   */
  async ask(request) {
    if (!this.#started) {
      this.#started = true;
      await this.#exchange({ module: await wasmModule, env: { [content.bugSwitch]: this.bug?.id ?? 'none' } });
    }
    return this.#exchange(JSON.stringify(request));
  }

  stop() {
    this.stopped = true;
    this.#worker.terminate();
  }

  /**
   * @param {unknown} message
   * @returns {Promise<EngineResponse>}
   */
  #exchange(message) {
    return new Promise((resolve, reject) => {
      const fail = (/** @type {string} */ reason) => {
        clearTimeout(timeout);
        this.stop();
        reject(new Error(reason));
      };
      // The start runs no handler, so it gets all the time that a busy computer needs.
      const timeout = typeof message !== 'string' ? undefined : setTimeout(fail, 1000 * STEP_TIMEOUT_SECONDS,
        `a step has not ended after ${STEP_TIMEOUT_SECONDS} seconds; a handler may be in an endless loop`);

      this.#worker.onerror = event => fail(event.message ?? 'the browser cannot start the worker');
      this.#worker.onmessage = ({ data }) => {
        const response = JSON.parse(data);
        replaceNulls(response);
        clearTimeout(timeout);
        if (response.fatal) fail(response.fatal);
        else resolve(response);
      };
      this.#worker.postMessage(message);
    });
  }
}
