import type { TimerHandle } from '../../../base/util/interfaces/env.js';
import { BATCH_LIMITS, BATCH_RPCS, shareableAs } from '../../../base/wire/index.js';
import type { Status } from '../status.js';
import { GrpcCode } from '../status.js';
import type { Call, CallOptions, Connection, Dialer, Stream, StreamHandlers, UnaryDone } from '../transport.js';
import { GatheredCall } from './gathered-call.js';
import { Results } from './results.js';
import type { RequestOwner, SharingEnv } from './shared-request.js';
import { SharedRequest } from './shared-request.js';

/** Two calls of this size still share a request. */
const CALL_BYTES_MAX = 8000;
/** Time until the next probe, after a member was unavailable, and after the rpc has failed in any other way. */
const UNAVAILABLE_MS = 1000;
const REJECTED_MS = 60_000;
/** So many calls on a new connection wait for its probe, for at most so long. Fewer gain less than the round trip may cost. */
const BURST_CALLS = 100;
const BURST_WAIT_MS = 100;
/** Weight of the newest response in the average of their sizes. */
const NEWEST_PART = 1 / 16;

const METHODS = new Map([...BATCH_RPCS].map(([method, rpc]) => [rpc.path, { method, codec: rpc.request }]));

/** Returns a dialer on whose connections the calls of one turn share requests, where the server has the rpc Keel.Batch. */
export function sharingDialer(dialer: Dialer, env: SharingEnv): Dialer {
  return { dial: (endpoint) => new SharingConnection(dialer.dial(endpoint), env) };
}

/**
 * Gathers calls until the end of the turn while another is in flight. All calls leave in the order in which they were made.
 *
 *   untried --- two calls at once ---> probing --- answered ---> sharing
 *   probing or sharing --- a request fails as a whole ---> paused --- two calls at once, after the pause ---> probing
 */
class SharingConnection implements Connection, RequestOwner {
  readonly results: Results;
  readonly #inner: Connection;
  readonly #env: SharingEnv;
  #isSharing = false;
  #probe: SharedRequest | null = null;
  /** Clock time before which no probe is sent; 0 until a request has failed. */
  #pausedUntil = 0;
  #gathered: GatheredCall[] = [];
  #isFlushDue = false;
  /** Runs while a burst waits for the probe. */
  #burstTimer: TimerHandle | null = null;
  /** The calls that gather, or are in flight. */
  #openCalls = 0;
  /** Moving average of the size of responses that may be shared. */
  #responseBytes = 0;
  #isClosed = false;

  constructor(inner: Connection, env: SharingEnv) {
    this.#inner = inner;
    this.#env = env;
    this.results = new Results(env.timers);
  }

  get bytesRead(): number {
    return this.#inner.bytesRead ?? 0;
  }

  unary(path: string, request: Buffer, { timeoutMs, metadata }: CallOptions, done: UnaryDone): Call {
    const now = this.#env.clock.now();
    const deadlineAt = timeoutMs > 0 ? now + timeoutMs : Number.POSITIVE_INFINITY;
    const call = new GatheredCall({ path, request, metadata, deadlineAt, done }, this.#callEnded);
    if (this.#openCalls++ > 0 && this.#mayGather(now)) classify(call);
    if (call.kind === null) {
      this.#flush();
      this.sendSingly(call);
      return call;
    }
    if (!this.#isSharing && this.#probe === null) this.#sendProbe();
    this.#gathered.push(call);
    if (!this.#isFlushDue) this.#env.timers.defer(this.#endTurn);
    this.#isFlushDue = true;
    return call;
  }

  stream(path: string, options: CallOptions, handlers: StreamHandlers): Stream {
    this.#flush();
    return this.#inner.stream(path, options, handlers);
  }

  close(): void {
    this.#flush();
    this.#isClosed = true;
    this.#probe?.cancel();
    this.#inner.close();
  }

  sendSingly(call: GatheredCall): void {
    const { path, request, metadata } = call.fields;
    const options = { timeoutMs: call.timeoutMs(this.#env.clock.now()), metadata };
    call.carrier = this.#inner.unary(path, request, options, (status, reply) => call.end(status, reply));
  }

  requestEnded(request: SharedRequest, status: Status): void {
    if (status.code !== GrpcCode.OK) {
      this.#isSharing = false;
      this.#pausedUntil = this.#env.clock.now() + (status.code === GrpcCode.UNAVAILABLE ? UNAVAILABLE_MS : REJECTED_MS);
    }
    if (request !== this.#probe) return;
    this.#probe = null;
    this.#isSharing = status.code === GrpcCode.OK;
    if (this.#burstTimer !== null) this.#flush();
  }

  #mayGather(now: number): boolean {
    return !this.#isClosed && (this.#isSharing || now >= this.#pausedUntil);
  }

  #sendProbe(): void {
    this.#probe = new SharedRequest(this.#env, this);
    this.#probe.send(this.#inner);
  }

  readonly #callEnded = (call: GatheredCall, reply: Buffer | null): void => {
    this.#openCalls--;
    if (reply === null || call.kind === null) return;
    this.#responseBytes += (reply.length - this.#responseBytes) * NEWEST_PART;
  };

  readonly #endTurn = (): void => {
    this.#isFlushDue = false;
    const isFirstBurst = this.#probe !== null && this.#pausedUntil === 0 && this.#gathered.length >= BURST_CALLS;
    if (!isFirstBurst) return this.#flush();
    this.#burstTimer ??= this.#env.timers.set(BURST_WAIT_MS, () => {
      this.#pausedUntil = this.#env.clock.now();
      this.#flush();
    });
  };

  #flush(): void {
    if (this.#gathered.length === 0) return;
    if (this.#burstTimer !== null) this.#env.timers.clear(this.#burstTimer);
    this.#burstTimer = null;
    const calls = this.#gathered.filter(({ isOver }) => !isOver);
    this.#gathered = [];
    const callsMax = this.#callsMax();
    for (let at = 0; at < calls.length; ) {
      const request = new SharedRequest(this.#env, this);
      const end = Math.min(calls.length, at + callsMax);
      for (let next = at; next < end && request.tryAdd(calls[next] as GatheredCall); ) next++;
      if (request.size > 1) request.send(this.#inner);
      else this.sendSingly(calls[at] as GatheredCall);
      at += Math.max(1, request.size);
    }
  }

  /** A read that must come again costs the member twice. So a request gets only as many calls as will leave room for their responses. */
  #callsMax(): number {
    if (!this.#isSharing || this.#responseBytes > BATCH_LIMITS.oneResponseBytes / 2) return 1;
    return Math.floor(BATCH_LIMITS.responseBytes / 2 / Math.max(1, this.#responseBytes));
  }
}

function classify(call: GatheredCall): void {
  const { path, request } = call.fields;
  const known = METHODS.get(path);
  if (known === undefined || request.length > CALL_BYTES_MAX) return;
  call.method = known.method;
  try {
    call.kind = shareableAs(known.method, known.codec.decode(request));
  } catch {
    // A transaction may be nested too deeply. It goes singly, and gets the member's error.
  }
}
