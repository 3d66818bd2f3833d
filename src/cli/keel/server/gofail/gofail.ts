import { writeSync } from 'node:fs';
import type { MessagePort, Worker } from 'node:worker_threads';
import { MessageChannel, receiveMessageOnPort } from 'node:worker_threads';
import { threadProgram } from '../../../../base/env/thread-program.js';
import { FAILPOINTS, setFailpointListener } from '../../../../base/store/failpoints.js';
import { startThread } from '../../../../base/util/runtime/thread-options.js';
import type { Term, Terms } from './gofail-terms.js';
import { parseSettings, parseTerms, sleepMs } from './gofail-terms.js';
import type { GofailListening, GofailRequest, GofailResponse } from './gofail-worker.js';
import { gofailWorker, REQUESTS, RESPONSES } from './gofail-worker.js';

/** How long a panic waits for pending responses, so that the client that enabled it gets its own. */
const LAST_ANSWERS_MS = 200;

const known: ReadonlySet<string> = new Set(FAILPOINTS);

/** Invalid GOFAIL_FAILPOINTS, or a GOFAIL_HTTP that cannot be listened on. */
export class GofailError extends Error {
  readonly code = 'ERR_GOFAIL';
}

/**
 * Controls the failpoints of this process as gofail (go.etcd.io/gofail) does in etcd: by `GOFAIL_FAILPOINTS` at the start,
 * and over HTTP at `GOFAIL_HTTP`. A sleep blocks the whole member, where in etcd it blocks one goroutine; HTTP is still
 * served.
 */
export class Gofail {
  readonly #terms = new Map<string, Terms>();
  #worker: Worker | null = null;
  /** Carries requests and responses. Also read during a sleep. */
  #port: MessagePort | null = null;
  readonly #signals = new Int32Array(new SharedArrayBuffer(8));
  #answered = 0;
  /** Bound host:port; null without GOFAIL_HTTP. */
  address: string | null = null;

  /**
   * Applies the settings of the environment.
   * @returns null if there are none: no failpoint is on and no thread runs
   * @throws GofailError for invalid settings or an unavailable address
   */
  static async start(env: { GOFAIL_FAILPOINTS?: string; GOFAIL_HTTP?: string }): Promise<Gofail | null> {
    const { GOFAIL_FAILPOINTS: settings = '', GOFAIL_HTTP: http = '' } = env;
    if (settings === '' && http === '') return null;
    const gofail = new Gofail();
    const parsed = parseSettings(settings);
    if (parsed === null) throw new GofailError(`fail to parse failpoint: bad failpoint ${JSON.stringify(settings)}`);
    setFailpointListener((name) => gofail.hit(name));
    // As in gofail, ignore unknown names, which may be of another version, and leave a failpoint with invalid terms off.
    for (const [name, terms] of parsed) {
      const problem = gofail.enable(name, terms);
      if (problem === BAD_TERMS) print(`failed to enable "${name}=${terms}" (${problem})`);
    }
    if (http !== '') await gofail.#listen(http);
    return gofail;
  }

  /** @returns an error text, or null */
  enable(name: string, text: string): string | null {
    if (!known.has(name)) return NO_SUCH;
    const terms = parseTerms(text);
    if (terms === null) return BAD_TERMS;
    this.#terms.set(name, terms);
    return null;
  }

  /** @returns an error text, or null */
  disable(name: string): string | null {
    const problem = this.#problem(name);
    if (problem === null) this.#terms.delete(name);
    return problem;
  }

  /** Ends the HTTP thread; no failpoint acts any more. */
  async stop(): Promise<void> {
    setFailpointListener(null);
    this.#port?.close();
    await this.#worker?.terminate();
  }

  // --- hits ---

  hit(name: string): void {
    const term = this.#terms.get(name)?.next(Math.random) ?? null;
    if (term === null) return;
    switch (term.act) {
      case 'panic':
        return this.#panic(name, term);
      case 'sleep':
        return this.#sleep(name, term);
      case 'print':
        return print(`failpoint print: ${name}`);
      case 'break':
        return print(`failpoint: no debugger for break on ${name}`);
      case 'return':
      case 'off':
        // No failpoint of ours uses the returned value.
        return;
    }
  }

  /** Exits as a panic in Go: status 2, the reason on stderr, nothing flushed or closed. */
  #panic(name: string, { value }: Term): void {
    const until = performance.now() + LAST_ANSWERS_MS;
    for (;;) {
      const left = Atomics.load(this.#signals, RESPONSES);
      const ms = until - performance.now();
      if (left >= this.#answered || ms <= 0) break;
      Atomics.wait(this.#signals, RESPONSES, left, ms);
    }
    writeSync(2, `panic: failpoint panic: ${value ?? '{}'}\n\nfailpoint ${name}\n`);
    process.exit(2);
  }

  #sleep(name: string, { value }: Term): void {
    const ms = sleepMs(value);
    if (ms === null) return print(`failpoint: ignoring sleep(${value}) on ${name}`);
    const until = performance.now() + ms;
    for (;;) {
      const seen = Atomics.load(this.#signals, REQUESTS);
      this.#drain();
      const left = until - performance.now();
      if (left <= 0) return;
      Atomics.wait(this.#signals, REQUESTS, seen, left);
    }
  }

  // --- HTTP ---

  async #listen(address: string): Promise<void> {
    const colon = address.lastIndexOf(':');
    const host = address.slice(0, Math.max(colon, 0)).replace(/^\[(.*)\]$/, '$1');
    const port = Number(address.slice(colon + 1));
    if (colon < 0 || !Number.isInteger(port)) throw new GofailError(`GOFAIL_HTTP: bad address ${address}`);
    const { port1, port2 } = new MessageChannel();
    const worker = startThread(threadProgram(gofailWorker), {
      name: 'gofail',
      workerData: { host, port, signals: this.#signals, channel: port2 },
      transferList: [port2],
    });
    this.#worker = worker;
    this.#port = port1;
    const listening = await new Promise<GofailListening>((resolve, reject) => {
      worker.once('error', reject);
      port1.once('message', resolve);
    });
    worker.unref();
    if (listening.error !== null) {
      await worker.terminate();
      port1.close();
      throw new GofailError(`listen tcp ${address}: ${listening.error}`);
    }
    this.address = listening.address;
    port1.on('message', (request: GofailRequest) => this.#answer(request));
    port1.unref();
  }

  #drain(): void {
    if (this.#port === null) return;
    for (let next = receiveMessageOnPort(this.#port); next; next = receiveMessageOnPort(this.#port)) {
      this.#answer(next.message as GofailRequest);
    }
  }

  #answer(request: GofailRequest): void {
    this.#answered++;
    const { status, headers, body } = this.#respond(request);
    this.#port?.postMessage({ id: request.id, status, headers, body } satisfies GofailResponse);
  }

  #respond({ method, path, body }: GofailRequest): Answer {
    if (!path.startsWith('/')) return error(400, 'malformed request URI');
    const name = path.slice(1);
    switch (method) {
      case 'GET':
        if (name === '') return text(200, `${this.#list().join('\n')}\n`);
        if (name.endsWith('/count')) return this.#count(name.slice(0, -'/count'.length));
        return this.#status(name);
      case 'PUT':
        return this.#put(name, body);
      case 'DELETE': {
        const problem = this.disable(name);
        return problem === null ? NO_CONTENT : error(400, `failed to delete failpoint ${problem}`);
      }
      default: {
        const answer = error(405, 'Method not allowed');
        return { ...answer, headers: [['Allow', 'PUT'], ...answer.headers] };
      }
    }
  }

  #list(): string[] {
    return [...known].sort().map((name) => `${name}=${this.#terms.get(name)?.text ?? ''}`);
  }

  #problem(name: string): string | null {
    if (!known.has(name)) return NO_SUCH;
    return this.#terms.has(name) ? null : DISABLED;
  }

  #status(name: string): Answer {
    const problem = this.#problem(name);
    if (problem === null) return text(200, `${this.#terms.get(name)?.text}\n`);
    // gofail also writes the empty status after the error.
    return error(404, `failed to GET: ${problem}`, '\n');
  }

  #count(name: string): Answer {
    const problem = this.#problem(name);
    if (problem === null) return text(200, String(this.#terms.get(name)?.count));
    return error(problem === NO_SUCH ? 404 : 500, `failed to GET: ${problem}`);
  }

  #put(name: string, body: string): Answer {
    let settings: Map<string, string> | null = new Map([[name, body]]);
    if (name.toLowerCase() === 'failpoints') {
      settings = parseSettings(body);
      if (settings === null) return error(400, `fail to parse failpoint: bad failpoint ${JSON.stringify(body)}`);
    }
    for (const [each, terms] of settings) {
      const problem = this.enable(each, terms);
      if (problem !== null) return error(400, `fail to set failpoint: ${problem}`);
    }
    return NO_CONTENT;
  }
}

const NO_SUCH = 'failpoint: failpoint does not exist';
const DISABLED = 'failpoint: failpoint is disabled';
const BAD_TERMS = 'failpoint: could not parse terms';

interface Answer {
  readonly status: number;
  readonly headers: readonly (readonly [string, string])[];
  readonly body: string;
}

const NO_CONTENT: Answer = { status: 204, headers: [], body: '' };

function text(status: number, body: string): Answer {
  const headers = [
    ['Content-Type', 'text/plain; charset=utf-8'],
    ['Content-Length', String(Buffer.byteLength(body))],
  ] as const;
  return { status, headers, body };
}

/** Formats an error as Go's http.Error. */
function error(status: number, message: string, more = ''): Answer {
  const body = `${message}\n${more}`;
  const headers = [
    ['Content-Type', 'text/plain; charset=utf-8'],
    ['X-Content-Type-Options', 'nosniff'],
    ['Content-Length', String(Buffer.byteLength(body))],
  ] as const;
  return { status, headers, body };
}

function print(line: string): void {
  writeSync(1, `${line}\n`);
}
