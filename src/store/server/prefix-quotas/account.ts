import type { QuotaResource, QuotaRule } from '../../../base/store/quota-rules.js';
import { Allowance } from './allowance.js';

/** Updates may take a prefix this far above its quota. Kubernetes' mark of deletion adds up to a fifth to a small object. */
const MARGIN_SHARE = 0.25;

/** The most that a write can do to one prefix. Bytes are those of the database. */
export class Demand {
  addedBytes = 0;
  addedKeys = 0;
  /** The same, less what the write itself deletes or shrinks. */
  netBytes = 0;
  netKeys = 0;
  /** Bytes of the rows that it writes for new keys, and for existing ones. */
  createdBytes = 0;
  updatedBytes = 0;

  add(other: Demand, sign: 1 | -1): void {
    this.addedBytes += sign * other.addedBytes;
    this.addedKeys += sign * other.addedKeys;
    this.netBytes += sign * other.netBytes;
    this.netKeys += sign * other.netKeys;
    this.createdBytes += sign * other.createdBytes;
    this.updatedBytes += sign * other.updatedBytes;
  }

  raiseTo(other: Demand): void {
    this.addedBytes = Math.max(this.addedBytes, other.addedBytes);
    this.addedKeys = Math.max(this.addedKeys, other.addedKeys);
    this.netBytes = Math.max(this.netBytes, other.netBytes);
    this.netKeys = Math.max(this.netKeys, other.netKeys);
    this.createdBytes = Math.max(this.createdBytes, other.createdBytes);
    this.updatedBytes = Math.max(this.updatedBytes, other.updatedBytes);
  }
}

/** What this member knows of one prefix that has a quota. */
export class Account {
  readonly prefix: string;
  rule: QuotaRule;
  /** The use, as of the applied entries. It is valid while `restores` equals the store's. */
  bytes = 0;
  keys = 0;
  restores = -1;
  rejected = 0;
  readonly creates = new Allowance();
  readonly updates = new Allowance();
  /** The sum of this member's writes in flight, and the numbers of those that have begun and ended. */
  readonly #inFlight = new Demand();
  #begun = 0;
  #ended = 0;
  #waiting: { readonly ended: number; readonly go: () => void }[] | null = null;

  constructor(prefix: string, rule: QuotaRule) {
    this.prefix = prefix;
    this.rule = rule;
  }

  get isIdle(): boolean {
    return this.#begun === this.#ended;
  }

  /** Returns the bound that a write would exceed if all writes in flight succeeded too. */
  exceededBy(demand: Demand, now: number): QuotaResource | null {
    const { bytes, keys, bytesPerSecond } = this.rule;
    const inFlight = this.#inFlight;
    const { addedBytes, addedKeys, netBytes, netKeys, createdBytes, updatedBytes } = demand;
    if (exceeds(keys, this.keys + inFlight.addedKeys, addedKeys, netKeys)) return 'keys';
    if (exceeds(bytes, this.bytes + inFlight.addedBytes, addedBytes, addedKeys > 0 ? netBytes : 0)) return 'bytes';
    if (bytesPerSecond === null) return null;
    const isTooFast =
      (createdBytes > 0 && this.creates.bytesLeft(bytesPerSecond, now) <= inFlight.createdBytes) ||
      (updatedBytes > 0 && this.updates.bytesLeft(bytesPerSecond, now) <= inFlight.updatedBytes);
    return isTooFast ? 'bytesPerSecond' : null;
  }

  begin(demand: Demand): void {
    this.#inFlight.add(demand, 1);
    this.#begun++;
  }

  end(demand: Demand): void {
    this.#inFlight.add(demand, -1);
    this.#ended++;
    const waiting = this.#waiting;
    if (waiting === null) return;
    const firstLater = waiting.findIndex(({ ended }) => ended > this.#ended);
    if (firstLater < 0) this.#waiting = null;
    for (const { go } of firstLater < 0 ? waiting : waiting.splice(0, firstLater)) go();
  }

  /** Calls back when as many writes have ended as are in flight now. */
  afterWritesInFlight(go: () => void): void {
    if (this.isIdle) go();
    else (this.#waiting ??= []).push({ ended: this.#begun, go });
  }
}

/**
 * What a write adds must fit into the margin even if the write deletes as much, because many writes in flight may delete the same key.
 * @param created the part that must fit into the quota itself
 */
function exceeds(quota: number | null, use: number, added: number, created: number): boolean {
  if (quota === null || added === 0) return false;
  return (created > 0 && use + created > quota) || use + added > Math.ceil(quota * (1 + MARGIN_SHARE));
}
