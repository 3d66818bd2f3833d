import { setLongTimeout } from '../../../../../base/util/timeout.js';
import * as wire from '../../../../../base/wire/index.js';
import { WATCH_PROGRESS } from '../../../../../client/core/codec.js';
import type { Status } from '../../../../../client/core/status.js';
import type { KeelClient } from '../../../../../client/index.js';
import { KeelError } from '../../../../../client/index.js';
import { Exit, Fail } from '../../../fail.js';
import type { KeyRange } from '../../../keys/ranges.js';
import { ZERO } from '../../../keys/ranges.js';

/** Size that a page of keys should have. etcd counts all remaining keys for each page, so small pages are slow. */
const PAGE_BYTES = 4 << 20;
const PAGE_KEYS_MAX = 10_000;
/** Interval at which a watch is asked whether it has caught up, ms. A server that has not does not answer. */
const PROGRESS_MS = 50;

/**
 * Reads keys and their history at one revision, with etcd's API alone and a bounded part in memory. A compaction meanwhile does
 * not stop it: it goes on with what is left.
 */
export class UsageReader {
  /** 0 before the first answer. */
  revision = 0;
  readonly #client: KeelClient;
  readonly #timeoutMs: number;
  #compactRevision = 0;
  #pageKeys = 8;

  /** @param timeoutMs for each answer; 0: none */
  constructor(client: KeelClient, timeoutMs: number) {
    this.#client = client;
    this.#timeoutMs = timeoutMs;
  }

  /** Counts the keys of a range. */
  async count(range: KeyRange): Promise<number> {
    return (await this.#range(range, { countOnly: true })).count;
  }

  /** Visits the keys in order, until `visit` returns false. */
  async keys(range: KeyRange, visit: (kv: wire.KeyValue) => boolean): Promise<void> {
    for (let { start } = range; ; ) {
      const { kvs, more } = await this.#page({ ...range, start });
      if (!kvs.every(visit) || !more) return;
      start = (kvs.at(-1) as wire.KeyValue).key + ZERO;
    }
  }

  /** Sizes are unknown before they are read, so a page that exceeds the client's limit is asked for again, smaller. */
  async #page(range: KeyRange): Promise<wire.RangeResponse> {
    for (;;) {
      try {
        const page = await this.#range(range, { limit: this.#pageKeys });
        const bytes = page.kvs.reduce((sum, { key, value }) => sum + key.length + value.length, 1);
        const fitting = Math.ceil((page.kvs.length * PAGE_BYTES) / bytes);
        if (page.more) this.#pageKeys = Math.min(fitting, 4 * this.#pageKeys, PAGE_KEYS_MAX);
        return page;
      } catch (err) {
        if (!hasCode(err, 'ERR_RESOURCE_EXHAUSTED', 'ERR_DEADLINE_EXCEEDED') || this.#pageKeys <= 8) throw err;
        this.#pageKeys = Math.ceil(this.#pageKeys / 16);
      }
    }
  }

  async #range(range: KeyRange, options: Partial<wire.RangeRequest>): Promise<wire.RangeResponse> {
    const { path, request, response } = wire.KV.Range;
    const body = request.encode({ ...onWire(range), revision: this.revision, ...options });
    try {
      const reply = await this.#client.caller.call(path, body, response, 'read', {});
      this.revision ||= reply.header?.revision ?? 0;
      return reply;
    } catch (err) {
      if (!hasCode(err, 'ERR_COMPACTED') || this.revision === 0) throw err;
      this.revision = 0;
      return this.#range(range, options);
    }
  }

  /** Visits the changes since the last compaction, each with the value that it has replaced. */
  async changes(range: KeyRange, visit: (event: wire.Event) => void): Promise<void> {
    // The server tells its compact revision only by refusing a watch that starts before it.
    while (this.#compactRevision < this.revision && !(await this.#watch(range, visit)));
  }

  /**
   * The client's own watch is of no use here: it joins the fragments of an answer, which may hold a thousand large revisions.
   * @returns false if the watch was compacted
   */
  #watch(range: KeyRange, visit: (event: wire.Event) => void): Promise<boolean> {
    const startRevision = this.#compactRevision + 1;
    const create = wire.WatchCreateRequest.make({ ...onWire(range), startRevision, prevKv: true, fragment: true });
    const request = wire.encodeWatchRequest(wire.makeWatchRequest(wire.WatchKind.CREATE, create));
    let silence: NodeJS.Timeout | undefined;
    let cleanUp = (): void => {};
    return new Promise<boolean>((resolve, reject) => {
      const heard = (): void => {
        clearTimeout(silence);
        const text = 'the history of the keys did not arrive in time; give a longer --command-timeout';
        // etcd is silent while it searches its history for the range.
        if (this.#timeoutMs > 0)
          silence = setLongTimeout(() => reject(new Fail(Exit.ERROR, text)), 12 * this.#timeoutMs);
      };
      const message = (bytes: Buffer): void => {
        heard();
        const { header, created, canceled, cancelReason, compactRevision, events } = wire.WatchResponse.decode(bytes);
        if (compactRevision > 0) {
          this.#compactRevision = compactRevision;
          return resolve(false);
        }
        if (canceled) return reject(new Fail(Exit.ERROR, `watch was canceled: ${cancelReason}`));
        for (const event of events) {
          if ((event.kv as wire.KeyValue).modRevision > this.revision) return resolve(true);
          visit(event);
        }
        if (!created && events.length === 0 && (header?.revision ?? 0) >= this.revision) resolve(true);
      };
      const handlers = { message, end: (status: Status) => reject(KeelError.fromStatus(status)) };
      const stream = this.#client.caller.core.stream(wire.Watch.Watch.path, request, null, handlers).keepOpen();
      const asking = setInterval(() => stream.send(WATCH_PROGRESS), PROGRESS_MS);
      cleanUp = () => {
        clearInterval(asking);
        clearTimeout(silence);
        stream.cancel();
      };
      heard();
    }).finally(() => cleanUp());
  }
}

function onWire({ start, end }: KeyRange): { key: string; rangeEnd: string } {
  return { key: start, rangeEnd: end ?? ZERO };
}

export function hasCode(err: unknown, ...codes: readonly string[]): boolean {
  return err instanceof KeelError && codes.includes(err.code);
}
