import type { Logger } from '../../../base/util/interfaces/log.js';
import type { KeelClient } from '../../../client/index.js';
import { Compare, KeelError, Op } from '../../../client/index.js';
import type { KubeClock } from '../../util/clock.js';

/** Shared by all API servers on the store, whatever their prefix. Kubernetes uses the same key. */
export const COMPACT_KEY = 'compact_rev_key';

/**
 * Compacts history older than one period. Among several API servers the one whose Txn matches the marker's version
 * compacts; the others learn the version and skip the period.
 */
export class Compactor {
  readonly #client: KeelClient;
  readonly #clock: KubeClock;
  readonly #periodMs: number;
  readonly #log: Logger;
  /** Last known version of the marker key. */
  #version = 0;
  /** Store revision one period ago; 0 if unknown. */
  #revision = 0;
  #timer: unknown = null;
  #stopped = false;

  constructor(client: KeelClient, clock: KubeClock, periodMs: number, log: Logger) {
    this.#client = client;
    this.#clock = clock;
    this.#periodMs = periodMs;
    this.#log = log.with({ caller: 'kube/apiserver/registry/compactor.ts' });
  }

  start(): void {
    if (this.#periodMs <= 0) return;
    this.#arm();
  }

  stop(): void {
    this.#stopped = true;
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
  }

  /** Runs once per period. @returns the compacted revision, or 0 */
  async round(): Promise<number> {
    const { header, succeeded, responses } = await this.#client.txn({
      compare: [Compare.version(COMPACT_KEY, '=', this.#version)],
      success: [Op.put(COMPACT_KEY, String(this.#revision))],
      failure: [Op.get(COMPACT_KEY)],
    });
    const old = this.#revision;
    this.#revision = header.revision;
    if (!succeeded) {
      const found = responses[0];
      this.#version = found?.type === 'range' ? (found.kvs[0]?.version ?? 0) : 0;
      return 0;
    }
    this.#version++;
    if (old === 0) return 0;
    try {
      await this.#client.compact(old);
    } catch (err) {
      // Another client has compacted further already.
      if (!(err instanceof KeelError && err.code === 'ERR_COMPACTED')) throw err;
    }
    return old;
  }

  #arm(): void {
    this.#timer = this.#clock.setTimeout(() => {
      this.round()
        .then((revision) => {
          if (revision !== 0) this.#log.info('compacted history', { revision });
        })
        .catch((err: unknown) => {
          if (!this.#stopped) this.#log.warn('history was not compacted', { error: (err as Error).message });
        })
        .finally(() => {
          if (!this.#stopped) this.#arm();
        });
    }, this.#periodMs);
  }
}
