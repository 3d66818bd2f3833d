import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { Answer } from '../../../../src/kube/kit/http-response.js';
import { refusal } from '../../../../src/kube/kit/http-response.js';
import type { History } from '../history.js';
import { NAMESPACE, titleOf, uidOf } from '../objects.js';
import { REPLACEABLE } from '../replace-object.js';
import type { Request, Server } from './api-server.js';
import type { Link } from './client.js';
import { pluralOf as pluralOfKind } from './client.js';
import type { EventLoop } from './event-loop.js';

/** A fault that strikes writes of the controllers. */
export interface WriteFault {
  readonly does: 'reject' | 'lose' | 'crash';
  /** The number of writes that pass first. */
  skips: number;
  strikes: number;
  isNoted?: boolean;
}

/** Replaces the object of a controller's write just before that write arrives. */
export interface ReplaceFault {
  readonly method: string;
  skips: number;
  strikes: number;
}

const REJECTED: Answer = { status: 500, body: 'the write was rejected', retryAfterMs: undefined };
const EXPIRED = JSON.stringify({ type: 'ERROR', object: { code: 410, message: 'too old resource version' } });
/** The API server passes a write on to its watches in less time than this. */
const REST_MS = 1;
const SLOW_MS = 2000;
/** Kubernetes waits 5 s before it empties a namespace, so a create that waits longer may outlive its namespace there too. */
const SLOW_ADMISSION_MS = 4000;

/**
 * A controller that has not seen its object's deletion creates pods as fast as the garbage collector deletes them.
 * Kubernetes does so too, and the network slows down to keep such a run cheap.
 */
const THROTTLE = { afterWrites: 200, latencyMs: 300 };

const pluralOf = ({ path }: Request): string => /(\w+)(\?|$)/.exec(path)![1]!;

/** Carries the requests and watches of the controllers, with delays and faults. It tells the history when nothing is under way. */
export class Network {
  writeFaults: WriteFault[] = [];
  replaceFaults: ReplaceFault[] = [];
  /** The time by which the second server hears of each write later than the first. */
  serverLagMs = 0;
  /** The number of faults that have met a request or an event. */
  struck = 0;
  onCrash = (): void => {};
  /** @returns the new object, unless it could not be created */
  replace = async (_object: KubeObject): Promise<KubeObject | undefined> => undefined;
  readonly #loop: EventLoop;
  readonly #server: Server;
  readonly #history: History;
  readonly #latencyMs: number;
  /** By resource. */
  readonly #stalls = new Map<string, { untilMs: number; losesEvents: boolean }>();
  /** The resources whose watch has expired, and which have not been listed since. */
  readonly #expired = new Set<string>();
  /** By controller or HTTP method. */
  readonly #slowUntilMs = new Map<string, number>();
  #slowAdmissionUntilMs = 0;
  /** The titles of the objects that were replaced. Each is replaced once, so that the retry of its write passes. */
  readonly #replaced = new Set<string>();
  #underWay = 0;
  #restTimer: unknown;

  constructor(loop: EventLoop, server: Server, history: History, latencyMs: number) {
    this.#loop = loop;
    this.#server = server;
    this.#history = history;
    this.#latencyMs = latencyMs;
    server.webhook = () => this.#admit();
    server.policy = (actor, object) => {
      const isRejected = !actor.startsWith('the ') && history.isProtected(object);
      if (isRejected) this.struck++;
      return isRejected;
    };
  }

  /** Holds the events of a resource back. If they are lost, its informer has to list again afterwards. */
  stall(plural: string, forMs: number, { losesEvents }: { losesEvents: boolean }): void {
    this.#stalls.set(plural, { untilMs: this.#loop.now + forMs, losesEvents });
  }

  /** Delays the requests for objects that a controller makes, or that have an HTTP method. */
  slowDown(actorOrMethod: string, forMs: number): void {
    this.#slowUntilMs.set(actorOrMethod, this.#loop.now + forMs);
  }

  /** Delays the creates of all clients inside the API server, after it has checked their namespace. */
  slowDownAdmission(forMs: number): void {
    this.#slowAdmissionUntilMs = this.#loop.now + forMs;
  }

  heal(): void {
    this.#slowAdmissionUntilMs = 0;
    this.#slowUntilMs.clear();
    this.writeFaults = [];
    this.replaceFaults = [];
    this.serverLagMs = 0;
    this.#stalls.clear();
  }

  /** Waits, and keeps the cluster from counting as at rest meanwhile. */
  delay(ms: number, then: () => void): void {
    if (this.#underWay++ === 0) this.#loop.clear(this.#restTimer);
    this.#loop.set(ms, () => {
      then();
      if (--this.#underWay > 0 || this.#expired.size > 0) return;
      const { revision } = this.#history;
      this.#restTimer = this.#loop.set(REST_MS, () => this.#history.rest(revision));
    });
  }

  /** @param life ends when the process crashes. Its requests then never arrive or return. */
  link(life: AbortSignal): Link {
    const travel = (extraMs = 0) =>
      new Promise<void>((resolve) => this.delay(this.#tripMs() + extraMs, () => life.aborted || resolve()));
    return {
      send: async (request) => {
        await travel(this.#slownessMs(request));
        const response = await this.#deliver(request);
        await travel();
        if (response === null) throw new Error('socket hang up');
        return response;
      },
      watch: (request, onLine, signal) => this.#watch(request, onLine, signal),
    };
  }

  #admit(): Promise<void> | undefined {
    if (this.#loop.now >= this.#slowAdmissionUntilMs) return undefined;
    this.struck++;
    // The create may outlast a crash of its sender, whose successor does not expect the object.
    this.#history.disturb();
    return new Promise((resolve) => this.delay(this.#loop.rng.between(0, SLOW_ADMISSION_MS), resolve));
  }

  #slownessMs({ actor, method, path }: Request): number {
    const isSlow = [actor, method].some((key) => (this.#slowUntilMs.get(key) ?? 0) > this.#loop.now);
    if (!isSlow || !path.includes('/namespaces/')) return 0;
    this.struck++;
    return this.#loop.rng.between(0, SLOW_MS);
  }

  #tripMs(): number {
    const latencyMs = this.#history.timeline.length > THROTTLE.afterWrites ? THROTTLE.latencyMs : this.#latencyMs;
    return (latencyMs * this.#loop.rng.between(2, 10)) / 10;
  }

  /** @returns null if the response is lost */
  async #deliver(request: Request): Promise<Answer | null> {
    const { actor, method, path } = request;
    if (path.includes('?limit=')) this.#expired.delete(pluralOf(request));
    const fault = method === 'GET' ? undefined : this.#nextFault();
    if (fault === undefined) return this.#sendAfterReplacing(request);
    this.struck++;
    const what = `${method} ${path.replace(/.*\/v1\/(namespaces\/\w+\/)?/, '')} of ${actor}`;
    if (fault.does === 'reject') {
      if (!fault.isNoted) this.#history.note(`fault: ${what} is rejected, and up to ${fault.strikes} further writes`);
      fault.isNoted = true;
      return REJECTED;
    }
    const response = await this.#server.send(request);
    if (fault.does === 'crash') {
      this.#history.note(`fault: the controllers crash after ${what}`);
      this.onCrash();
      return response;
    }
    this.#history.note(`fault: the response to ${what} is lost`);
    this.#history.disturb();
    return null;
  }

  async #sendAfterReplacing(request: Request): Promise<Answer> {
    const old = this.#dueForReplacing(request);
    const successor = old && (await this.replace(old));
    if (successor === undefined) return this.#server.send(request);
    this.struck++;
    this.#history.note(`fault: the user replaces ${titleOf(successor)} before a ${request.method} of ${request.actor}`);
    this.#history.unseen.set(uidOf(successor), request.actor);
    const response = await this.#server.send(request);
    this.#history.unseen.set(uidOf(successor), 'nobody');
    return response;
  }

  #dueForReplacing({ method, path }: Request): KubeObject | undefined {
    const fault = this.replaceFaults.find((each) => each.method === method && each.strikes > 0);
    if (fault === undefined) return undefined;
    const [, plural, name] = path.split(`/namespaces/${NAMESPACE}`)[1]?.split(/[/?]/) ?? [];
    const kind = REPLACEABLE.find((each) => pluralOfKind(each) === plural);
    const object = this.#history
      .all(kind ?? '')
      .find(({ metadata }) => metadata.namespace === NAMESPACE && metadata.name === name);
    if (object === undefined || this.#replaced.has(titleOf(object)) || fault.skips-- > 0) return undefined;
    fault.strikes--;
    this.#replaced.add(titleOf(object));
    return object;
  }

  #nextFault(): WriteFault | undefined {
    for (const fault of this.writeFaults) fault.skips--;
    const due = this.writeFaults.find(({ skips, strikes }) => skips < 0 && strikes > 0);
    if (due !== undefined) due.strikes--;
    return due;
  }

  async #watch(request: Request, onLine: (line: string) => void, signal: AbortSignal): Promise<void> {
    const plural = pluralOf(request);
    const queue: (() => void)[] = [];
    let lastArrivalMs = 0;
    const inOrder = (notBeforeMs: number, arrive: () => void): void => {
      lastArrivalMs = Math.max(lastArrivalMs, notBeforeMs, this.#loop.now + this.#tripMs());
      queue.push(arrive);
      this.delay(lastArrivalMs - this.#loop.now, () => queue.shift()!());
    };
    const forward = (line: string): void => {
      const { untilMs = 0, losesEvents = false } = this.#stalls.get(plural) ?? {};
      const isStalled = untilMs > this.#loop.now;
      if (isStalled && lastArrivalMs < untilMs) this.struck++;
      inOrder(untilMs, () => {
        if (signal.aborted) return;
        if (!isStalled || !losesEvents) return onLine(line);
        this.#expired.add(plural);
        onLine(EXPIRED);
      });
    };
    const response = await this.#server.send(request, { onLine: forward, signal });
    if (signal.aborted) return;
    await new Promise<void>((resolve) => {
      signal.addEventListener('abort', () => resolve());
      inOrder(0, resolve);
    });
    if (response.status !== 200) throw refusal(response);
  }
}
