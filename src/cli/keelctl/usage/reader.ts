import type * as wire from '../../../base/wire/index.js';
import type { KeelClient } from '../../../client/index.js';
import type { EventReader } from '../../../client/past/event-reader.js';
import { commandReader } from '../../../tools/keys/command-reader.js';
import { KeyReader } from '../../../tools/keys/key-reader.js';
import type { KeyRange } from '../../../tools/keys/ranges.js';
import { ZERO } from '../../../tools/keys/ranges.js';
import { hasCode } from '../../../tools/keys/retry.js';

/** Reads keys and their history at one revision. A compaction meanwhile does not stop it: it goes on with what is left. */
export class UsageReader {
  /** 0 before the first answer. */
  revision = 0;
  readonly #keys: KeyReader;
  readonly #events: EventReader;
  #compactRevision = 0;

  /** @param timeoutMs for each answer; 0: none */
  constructor(client: KeelClient, timeoutMs: number) {
    this.#keys = new KeyReader(client);
    this.#events = commandReader(client, timeoutMs);
  }

  /** Counts the keys of a range. */
  async count(range: KeyRange): Promise<number> {
    return (await this.#read((revision) => this.#keys.count(range, revision))).count;
  }

  /** Visits the keys in order, until `visit` returns false. */
  async keys(range: KeyRange, visit: (kv: wire.KeyValue) => boolean): Promise<void> {
    for (let { start } = range; ; ) {
      const { kvs, more } = await this.#read((revision) => this.#keys.page({ ...range, start }, revision));
      if (!kvs.every(visit) || !more) return;
      start = (kvs.at(-1) as wire.KeyValue).key + ZERO;
    }
  }

  async #read(readAt: (revision: number) => Promise<wire.RangeResponse>): Promise<wire.RangeResponse> {
    try {
      const reply = await readAt(this.revision);
      this.revision ||= reply.header?.revision ?? 0;
      return reply;
    } catch (err) {
      if (!hasCode(err, 'ERR_COMPACTED') || this.revision === 0) throw err;
      this.revision = 0;
      return this.#read(readAt);
    }
  }

  /** Visits the changes since the last compaction, each with the value that it has replaced. */
  async changes(range: KeyRange, visit: (event: wire.Event) => void): Promise<void> {
    const onCompacted = (revision: number): void => {
      this.#compactRevision = revision;
    };
    const query = { from: this.#compactRevision + 1, to: this.revision, prevKv: true, onCompacted };
    for await (const event of this.#events.events(range, query)) visit(event);
  }
}
