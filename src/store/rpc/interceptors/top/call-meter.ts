import type { CostKind } from '../../../../base/store/cost-meter.js';
import type { Rpc } from '../../../../base/wire/index.js';
import type { CallCost } from '../../observers.js';
import { readsKeys } from './costs.js';
import { keyOf } from './prefix.js';
import type { CountedCall, Traffic } from './traffic.js';

/** A call that has cost this much appears in the tables even before it ends. */
const PENDING_NANOS_MAX = 2_000_000;

/** Adds up the cost of a unary call. A small call is counted once, at its end. An expensive call is also counted while it runs. */
export class CallMeter implements CallCost {
  nanos = 0;
  keysRead = 0;
  /** The call has been counted. More cost may follow, while its large response is read or its write is applied. */
  #hasEnded = false;
  readonly #traffic: Traffic;
  readonly #rpc: Rpc;
  readonly #call: CountedCall;

  constructor(traffic: Traffic, rpc: Rpc, call: CountedCall) {
    this.#traffic = traffic;
    this.#rpc = rpc;
    this.#call = call;
  }

  add(kind: CostKind, amount: number): void {
    this.nanos += this.#traffic.nanosOf(kind, amount);
    if (readsKeys(kind)) this.keysRead += amount;
    if (this.#hasEnded || this.nanos > PENDING_NANOS_MAX) this.#count();
  }

  end(): void {
    this.#hasEnded = true;
    this.nanos = 0;
    this.keysRead = 0;
  }

  #count(): void {
    const source = this.#traffic.sourceOfUnary(this.#rpc, this.#call);
    this.#traffic.count(source, keyOf(this.#rpc, this.#call.decoded), { nanos: this.nanos, keysRead: this.keysRead });
    this.nanos = 0;
    this.keysRead = 0;
  }
}
