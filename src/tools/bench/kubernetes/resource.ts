import type { Rng } from '../../../base/util/rng.js';
import { bytePrefixEnd } from '../../../client/messages/bytes.js';
import type { SizeRange } from '../options.js';
import type { Write } from './ledger.js';

/** Enough for the largest size that the flags take. With a fixed number of digits, keys sort as their numbers do. */
const KEY_DIGITS = 8;

/** The objects of one kind, such as pods. They are the keys below one prefix. */
export class Resource {
  readonly name: string;
  readonly prefix: string;
  readonly rangeEnd: string;
  readonly valueBytes: SizeRange;
  /** The etcd lease of every key, or 0n. */
  readonly lease: bigint;
  /** The acknowledged writes since the watches began. Every watcher of the resource has to get them all. */
  readonly measured: Write[] = [];
  /** The last write of each object that no client is writing now. */
  readonly #idle: Write[] = [];
  #count = 0;

  /** @param root the benchmark's prefix, which stands for `/registry/` */
  constructor(root: string, name: string, namespace: string, valueBytes: SizeRange, lease = 0n) {
    this.name = name;
    this.prefix = `${root}${name}/${namespace}/`;
    this.rangeEnd = bytePrefixEnd(this.prefix);
    this.valueBytes = valueBytes;
    this.lease = lease;
  }

  /** The number of keys that `newKey` has handed out. */
  get count(): number {
    return this.#count;
  }

  keyAt(index: number): string {
    return this.prefix + String(index).padStart(KEY_DIGITS, '0');
  }

  drawSize(rng: Rng): number {
    return rng.between(this.valueBytes.min, this.valueBytes.max);
  }

  newKey(): string {
    return this.keyAt(this.#count++);
  }

  /**
   * Reserves a random object until `release`, so that no two writes of the benchmark conflict.
   * There are never more clients than objects, so one is always idle.
   * @returns the object's last write
   */
  reserve(rng: Rng): Write {
    const at = rng.below(this.#idle.length);
    const write = this.#idle[at]!;
    this.#idle[at] = this.#idle.at(-1)!;
    this.#idle.pop();
    return write;
  }

  /** @param write the object's last write, which has been acknowledged */
  release(write: Write): void {
    this.#idle.push(write);
  }
}
