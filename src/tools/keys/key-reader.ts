import * as wire from '../../base/wire/index.js';
import type { KeelClient } from '../../client/index.js';
import type { KeyRange } from './ranges.js';
import { onWire, ZERO } from './ranges.js';
import { backOff, hasCode } from './retry.js';

/** Size that a page of keys should have. etcd counts all remaining keys for each page, so small pages are slow. */
const PAGE_BYTES = 4 << 20;
const PAGE_KEYS_MAX = 10_000;

/**
 * Reads keys at a given revision, with etcd's API alone and a bounded part in memory. Revision 0 is the newest one. A read at a
 * compacted revision fails with ERR_COMPACTED.
 */
export class KeyReader {
  readonly #client: KeelClient;
  #pageKeys = 8;
  #keysPerTxn = 128;

  constructor(client: KeelClient) {
    this.#client = client;
  }

  /** Counts the keys of a range. It makes one attempt, so that a command which starts with it reports a wrong endpoint soon. */
  count(range: KeyRange, revision: number): Promise<wire.RangeResponse> {
    return this.#client.caller.ask(wire.KV.Range, { ...onWire(range), revision, countOnly: true }, 'read');
  }

  /** Fails if the user may not read a range. This visits no key: a server checks the permission, and then refuses the future revision. */
  async mustBeReadable(range: KeyRange): Promise<void> {
    await this.count(range, Number.MAX_SAFE_INTEGER).catch((err) => {
      if (!hasCode(err, 'ERR_FUTURE_REV')) throw err;
    });
  }

  /** Yields the keys of a range in order. */
  async *scan(range: KeyRange, revision: number): AsyncGenerator<wire.KeyValue> {
    for (let { start } = range; ; ) {
      const { kvs, more } = await this.page({ ...range, start }, revision);
      yield* kvs;
      if (!more) return;
      start = (kvs.at(-1) as wire.KeyValue).key + ZERO;
    }
  }

  /** Sizes are unknown before they are read, so a page that exceeds the client's limit is asked for again, smaller. */
  async page(range: KeyRange, revision: number): Promise<wire.RangeResponse> {
    for (let attempt = 0; ; ) {
      try {
        const request = { ...onWire(range), revision, limit: this.#pageKeys };
        const page = await this.#client.caller.ask(wire.KV.Range, request, 'read');
        const bytes = page.kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 1);
        const fitting = Math.ceil((page.kvs.length * PAGE_BYTES) / bytes);
        if (page.more) this.#pageKeys = Math.min(fitting, 4 * this.#pageKeys, PAGE_KEYS_MAX);
        return page;
      } catch (err) {
        if (mayBeTooLarge(err) && this.#pageKeys > 1) this.#pageKeys = Math.ceil(this.#pageKeys / 16);
        else await backOff(err, attempt++);
      }
    }
  }

  /** Reads single keys, many in one request. A key that does not exist gives undefined. */
  async getMany(keys: readonly string[], revision: number): Promise<(wire.KeyValue | undefined)[]> {
    const found: (wire.KeyValue | undefined)[] = [];
    for (let attempt = 0; found.length < keys.length; ) {
      const success = keys
        .slice(found.length, found.length + this.#keysPerTxn)
        .map((key) => wire.makeRequestOp(wire.OpKind.RANGE, wire.RangeRequest.make({ key, revision })));
      try {
        const { responses } = await this.#client.caller.ask(wire.KV.Txn, { success }, 'read');
        for (const { response } of responses) found.push((response as wire.RangeResponse).kvs[0]);
        attempt = 0;
      } catch (err) {
        if (mayBeTooLarge(err) && success.length > 1) this.#keysPerTxn = Math.ceil(success.length / 4);
        else await backOff(err, attempt++);
      }
    }
    return found;
  }
}

function mayBeTooLarge(err: unknown): boolean {
  return hasCode(err, 'ERR_RESOURCE_EXHAUSTED', 'ERR_DEADLINE_EXCEEDED', 'ERR_TOO_MANY_OPS');
}
