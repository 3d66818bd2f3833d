/** The observers that the router attaches to each call, for `keelctl top`, the audit log and tracing. interceptors/ implements them. */
import type { CostMeter } from '../../base/store/cost-meter.js';
import type { WatchId } from '../../base/wire/index.js';
import type { WatchStream } from '../mvcc/index.js';
import type { Phases } from '../server/index.js';
import type { Status } from './errors.js';

/** The part of a unary call's cost that has not been added to the tables of `top` yet. */
export interface CallCost extends CostMeter {
  readonly nanos: number;
  readonly keysRead: number;
  /** Called when the call is counted, with its cost so far. */
  end(): void;
}

/** Observes a stream's messages and its end. */
export interface StreamObserver extends CostMeter {
  /** Set by the handler of a watch stream. */
  watchers: WatchStream | null;
  received(message: Buffer): void;
  /** Says that the next response is for this watch. */
  sendsTo(id: WatchId): void;
  sent(message: Buffer): void;
  /** Counts a response of this size that is sent in parts. */
  sentInParts(bytes: number): void;
  /** Writes the audit line of the newest request. A handler calls it if its first response would not show the outcome. */
  served(status: Status, result?: object | null): void;
  ended(status: Status): void;
}

export interface EndedCall {
  readonly decoded: unknown;
  readonly result: unknown;
  readonly phases: Phases;
}

/** The span of a call that is sampled for distributed tracing. */
export interface SpanObserver {
  /** Begins a child for one request of a stream. It lasts until `endOperation` with the same id, or until the stream ends. */
  beginOperation(id: unknown, request: object, phases?: Phases): void;
  endOperation(id: unknown): void;
  /** Like `end`, but first adds the children for the call's request and phases. */
  endUnary(status: Status, call: EndedCall, now: number): void;
  end(status: Status): void;
}
