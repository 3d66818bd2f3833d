import type { CostKind } from '../../../base/store/cost-meter.js';
import type { LeaderKey, ResponseHeader, Rpc, WatchId } from '../../../base/wire/index.js';
import {
  decodeWatchRequest,
  Lease,
  LeaseKeepAliveResponse,
  Watch,
  WatchKind,
  WireError,
} from '../../../base/wire/index.js';
import type { WatchStream } from '../../mvcc/index.js';
import type { CallIdentity } from '../../server/index.js';
import type { Status } from '../errors.js';
import { Code, OK } from '../errors.js';
import type { SpanObserver, StreamObserver } from '../observers.js';
import type { Audit } from './audit/audit.js';
import { NANOS, nanosToSend, readsKeys } from './top/costs.js';
import type { Source } from './top/period.js';
import { keyOf } from './top/prefix.js';
import type { Run, Traffic, Watching } from './top/traffic.js';

/** A stream logs only the first renewal of each lease, and remembers at most this many leases for that purpose. */
const RENEWED_MAX = 10_000;

interface TracedCall {
  readonly remote: string | undefined;
  readonly identity: CallIdentity;
  readonly isRecoded: boolean;
  readonly span?: SpanObserver | null;
}

/**
 * Observes a stream for `keelctl top` and for the audit log. The transport reports the messages and the end, so every stream is counted.
 * Each stream gets an audit line at its first response, or else at its end. A watch stream gets a line for each watch, and a keep-alive
 * stream a line for each lease.
 */
export class StreamTrace implements Watching, StreamObserver {
  readonly rpc: Rpc;
  readonly run: Run;
  watchers: WatchStream | null = null;
  readonly #call: TracedCall;
  readonly #traffic: Traffic;
  readonly #audit: Audit | null;
  /** Cached result of `source`. Null while this member does not know the caller's token yet. */
  #source: Source | null = null;
  /** The newest request. On a watch stream, it is the newest request that creates a watch. */
  #request: unknown = null;
  #hasCall = false;
  /** The etcd key under which the traffic statistics count the next responses. */
  #key: string | undefined;
  #isNoted = false;
  #hasEnded = false;
  #renewed: Set<bigint> | null = null;

  constructor(rpc: Rpc, call: TracedCall, traffic: Traffic, audit: Audit | null) {
    this.rpc = rpc;
    this.#call = call;
    this.#traffic = traffic;
    this.#audit = audit;
    this.run = { period: 0, source: this.source, key: undefined, bytes: 0, keysRead: 0, nanos: 0 };
  }

  get source(): Source {
    if (this.#source !== null) return this.#source;
    const source = this.#traffic.sourceOf(this.rpc, this.#call);
    if (!this.#call.identity.isPending) this.#source = source;
    return source;
  }

  received(message: Buffer): void {
    this.#hasCall = true;
    this.#decode(message);
    this.#traffic.count(this.source, this.#key, { calls: 1, bytesIn: message.length });
  }

  sendsTo(id: WatchId): void {
    this.#key = this.watchers?.watchers.get(id)?.key;
  }

  sent(message: Buffer): void {
    this.sentInParts(message.length);
    if (this.#audit === null || this.watchers !== null) return;
    if (this.rpc === Lease.LeaseKeepAlive) this.#noteRenewal(LeaseKeepAliveResponse.decode(message));
    else if (!this.#isNoted) this.served(OK, resultOf(this.rpc.response.decode(message)));
  }

  sentInParts(bytes: number): void {
    const run = this.#currentRun();
    run.bytes += bytes;
    run.nanos += NANOS.response + nanosToSend(bytes, this.#call);
  }

  add(kind: CostKind, amount: number): void {
    const run = this.#currentRun();
    run.nanos += this.#traffic.nanosOf(kind, amount);
    if (readsKeys(kind)) run.keysRead += amount;
    if (this.#hasEnded) this.#traffic.endRun(run);
  }

  served(status: Status, result: object | null = null): void {
    this.#isNoted = true;
    if (status.code !== Code.OK && status.code !== Code.CANCELLED)
      this.#traffic.count(this.source, this.#key, { errors: 1 });
    this.#audit?.note({ rpc: this.rpc, request: this.#request, result, status, caller: this.#call });
  }

  ended(status: Status): void {
    this.#hasEnded = true;
    this.#call.span?.end(status);
    this.#traffic.endRun(this.run);
    if (!this.#hasCall) this.#traffic.count(this.source, undefined, { calls: 1 });
    if (!this.#isNoted) return this.served(status);
    if (status.code === Code.OK || status.code === Code.CANCELLED) return;
    // A refused renewal or a limit of 0 ends the stream without an audit line so far. Write one, but without the newest request, which is
    // unrelated.
    const needsLine = this.rpc === Lease.LeaseKeepAlive || 'limit' in status;
    if (!needsLine) return this.#traffic.count(this.source, this.#key, { errors: 1 });
    this.#request = null;
    this.served(status);
  }

  watches(): ReturnType<Watching['watches']> {
    return this.watchers?.open() ?? [];
  }

  #currentRun(): Run {
    this.#traffic.continueRun(this.run, this.source, this.#key);
    return this.run;
  }

  #decode(message: Buffer): void {
    try {
      if (this.rpc !== Watch.Watch) {
        const request = this.rpc.request.decode(message);
        this.#key = keyOf(this.rpc, request);
        this.#keep(request);
        return;
      }
      const { kind, request } = decodeWatchRequest(message);
      this.#key = kind === WatchKind.CREATE ? request.key : undefined;
      if (kind === WatchKind.CREATE) this.#keep(request);
    } catch (err) {
      // Ignore an undecodable message here: the handler refuses it.
      if (!(err instanceof WireError)) throw err;
    }
  }

  #keep(request: unknown): void {
    if (this.#audit !== null) this.#request = request;
  }

  /** Logs the first renewal of each lease, and every renewal that finds its lease gone. */
  #noteRenewal({ header, id, ttl }: LeaseKeepAliveResponse): void {
    if (this.#renewed === null || this.#renewed.size >= RENEWED_MAX) this.#renewed = new Set();
    if (this.#renewed.has(id) && ttl > 0) return;
    this.#renewed.add(id);
    // Log the ID from the response, since later requests may have replaced `#request` by now.
    this.#request = { id };
    this.served(OK, { revision: header?.revision, ttl });
  }
}

/** Takes the revision from a response, and the key that a lock or a campaign has put. */
function resultOf(response: unknown): object {
  const { header, key, leader } = response as {
    header?: ResponseHeader | null;
    key?: string;
    leader?: LeaderKey | null;
  };
  return { revision: header?.revision, key: key ?? leader?.key };
}
