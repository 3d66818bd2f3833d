import { TextSet } from '../../base/util/collections/text-map.js';
import { GrpcCode } from '../core/status.js';
import { KeelError } from '../errors.js';
import type { Bytes } from '../messages/bytes.js';
import { fromKey, quoted, toKey } from '../messages/bytes.js';
import { Compare, Op } from '../messages/ops.js';
import { markAbsolute } from '../messages/prefixed.js';
import type { Header, KeyValue } from '../messages/results.js';
import type { RenewedLease } from '../recipe-parts/renewed-lease.js';
import { sessionExpired } from '../recipe-parts/renewed-lease.js';
import { following, nextChange, persist } from '../recipe-parts/waits.js';
import type { QueueKind } from './queue-keys.js';
import { FIRST, SEMAPHORE_VALUE } from './queue-keys.js';
import { isEmpty, keysOf, Place } from './queue-place.js';

/**
 * A place in a queue whose `count` oldest keys all hold the lock. Each key has the count in its value.
 *
 * No comparison of etcd can count the older keys, which a restore may bring back. So a caller that has waited writes its
 * key once more when it is admitted, and its guard compares the revision of that write, which such a restore undoes.
 */
export class SemaphorePlace extends Place {
  override readonly kind: QueueKind = 'semaphore';
  readonly #count: number;
  readonly #value: string;
  /** The key's mod revision when it was admitted. */
  #admittedAt = 0;

  constructor(session: RenewedLease, prefix: Buffer, count: number) {
    super(session, prefix);
    this.#count = count;
    this.#value = `semaphore of ${count}`;
  }

  override guard(): Compare {
    return markAbsolute(Compare.modRevision(fromKey(this.absolute), '=', this.#admittedAt));
  }

  override async look(signal: AbortSignal): Promise<{ holds: boolean; revision: number }> {
    const { kvs, header } = await this.session.client.get(this.key, { signal });
    return { holds: kvs[0]?.modRevision === this.#admittedAt, revision: header.revision };
  }

  protected override async join(_value: Bytes | undefined, waits: boolean): Promise<Header | null> {
    const { client, signal } = this.session;
    const allAgree = Compare.value(this.prefix, '=', this.#value, { prefix: true });
    /** A revision at which the semaphore had room. */
    let freeAt = 0;
    for (;;) {
      const nobodyCame = Compare.createRevision(this.prefix, '<', freeAt + 1, { prefix: true });
      const compare = [Compare.missing(this.key), allAgree, ...(waits ? [] : [nobodyCame])];
      // A comparison of values never holds for an empty range.
      const { header, responses } = await this.send({
        compare: [isEmpty(this.prefix)],
        success: [this.#put(), ...this.#reads()],
        failure: [Op.txn({ compare, success: [this.#put()] }), ...this.#reads()],
      });
      const [own] = keysOf(responses[1]);
      const holders = keysOf(responses[2]);
      if (own !== undefined) {
        this.revision = own.createRevision;
        this.#admittedAt = own.modRevision;
        // After a lost response the key may have been behind others at first, unless it was created only for a free slot.
        const wasAdmitted = !waits || (own.createRevision === header.revision && this.#isAmong(holders));
        return wasAdmitted ? header : null;
      }
      this.#checkAgreement(holders);
      if (waits) this.#checkAgreement((await client.get(this.prefix, { prefix: true, signal })).kvs);
      else if (holders.length === this.#count) return null;
      freeAt = header.revision;
    }
  }

  override async holders(signal: AbortSignal): Promise<KeyValue[]> {
    return (await this.session.client.get(this.prefix, { ...FIRST, limit: this.#count, signal })).kvs;
  }

  protected override async advance(signal: AbortSignal): Promise<Header> {
    const { client } = this.session;
    const limit = Math.min(2 * this.#count + 1, Number.MAX_SAFE_INTEGER);
    const nearest = {
      ...FIRST,
      sortOrder: 'descend',
      maxCreateRevision: this.revision,
      limit,
      keysOnly: true,
      signal,
    } as const;
    for (;;) {
      const { kvs, header } = await persist(client.caller, signal, () => client.get(this.prefix, nearest));
      if (!this.#isAmong(kvs)) throw sessionExpired();
      if (kvs.length <= this.#count) return await this.#recordAdmission(signal);
      const isFarBack = kvs.length === limit && !kvs.some((kv) => this.#isNested(kv));
      if (isFarBack) await this.#waitersMove(kvs, header.revision, signal);
      else await this.#enoughLeave(kvs, header.revision, signal);
    }
  }

  /**
   * Waits far back in the queue, where a watch of the whole queue would report every caller that leaves. The `count` keys
   * ahead are all waiters, and each is written or deleted before this one's turn. The farthest gives notice early, and the
   * nearest stands in for it if its process has died.
   * @param kvs this place's key and those ahead of it, the newest first
   */
  async #waitersMove(kvs: readonly KeyValue[], revision: number, signal: AbortSignal): Promise<void> {
    const stop = following(signal);
    const watched = kvs.filter((_, distance) => distance === 1 || distance === this.#count);
    const changes = watched.map(({ key }) => nextChange(this.session.client, key, revision, { signal: stop.signal }));
    await Promise.race(changes).finally(() => stop.abort(null));
  }

  /** Waits until at most `count` of these keys are left. */
  async #enoughLeave(kvs: readonly KeyValue[], revision: number, signal: AbortSignal): Promise<void> {
    const left = new TextSet(kvs.map(({ key }) => toKey(key)));
    const isEnough = ({ key }: KeyValue) => left.delete(toKey(key)) && left.size <= this.#count;
    await nextChange(
      this.session.client,
      this.prefix,
      revision,
      { prefix: true, filters: ['noput'], signal },
      isEnough,
    );
  }

  /** Whether the key is in the queue of a longer name, so that its admission says nothing about this queue. */
  #isNested({ key }: KeyValue): boolean {
    return key.includes('/', this.prefix.length);
  }

  async #recordAdmission(signal: AbortSignal): Promise<Header> {
    const { client } = this.session;
    const txn = {
      compare: [Compare.modRevision(this.key, '=', this.revision)],
      success: [this.#put(), ...this.#reads()],
      failure: this.#reads(),
    };
    const send = () => client.txn(txn, { signal, idempotent: true });
    const { header, responses } = await persist(client.caller, signal, send);
    const [own] = keysOf(responses.at(-2));
    if (own === undefined || !this.#isAmong(keysOf(responses.at(-1)))) throw sessionExpired();
    this.#admittedAt = own.modRevision;
    return header;
  }

  #put(): Op {
    return Op.put(this.key, this.#value, { lease: this.session.lease });
  }

  /** Reads this place's key, and the keys of the holders. */
  #reads(): Op[] {
    return [Op.get(this.key), Op.get(this.prefix, { ...FIRST, limit: this.#count })];
  }

  #isAmong(kvs: readonly KeyValue[]): boolean {
    return kvs.some(({ key, createRevision }) => createRevision === this.revision && key.equals(this.key));
  }

  #checkAgreement(kvs: readonly KeyValue[]): void {
    const other = kvs.find(({ value }) => `${value}` !== this.#value);
    if (other === undefined) return;
    const name = quoted(this.prefix.subarray(0, -1));
    const detail = { grpcCode: GrpcCode.FAILED_PRECONDITION };
    throw new KeelError('ERR_COUNT_MISMATCH', `the semaphore ${name} ${this.#disagreement(other)}`, detail);
  }

  #disagreement(other: KeyValue): string {
    const count = SEMAPHORE_VALUE.exec(`${other.value}`)?.[1];
    const hasKey = `has the key ${quoted(other.key)} in its queue`;
    if (count === undefined) return `${hasKey}, which no semaphore wrote: give it a name of its own`;
    if (this.#isNested(other)) {
      const name = quoted(other.key.subarray(0, other.key.lastIndexOf('/')));
      return `${hasKey}, which belongs to the semaphore ${name}: choose names of which neither lies below the other`;
    }
    return `is in use with a count of ${count}, not ${this.#count}: the count can change only while nobody holds it or waits`;
  }
}
