import type { RawClient } from '../clients/raw-client.js';
import { APP } from '../servers/cluster/users.js';
import type { Cluster } from '../servers/cluster.js';
import { sleep } from '../servers/member-process.js';

const TIMEOUT_MS = 30_000;

/** A user's puts and deletes at every member in turn, and root's compactions. No call is repeated, so each failure shows. */
export class Traffic {
  readonly failures: string[] = [];
  writes = 0;
  readonly #writers: RawClient[];
  readonly #root: RawClient;
  #loop: Promise<void> | null = null;
  #isPaused = false;

  constructor(cluster: Cluster) {
    this.#writers = cluster.endpoints.map((endpoint) => cluster.connect(endpoint, APP));
    this.#root = cluster.connect(cluster.endpoints[0] as string);
    this.resume();
  }

  resume(): void {
    this.#isPaused = false;
    this.#loop ??= this.#write();
  }

  async pause(): Promise<void> {
    this.#isPaused = true;
    await this.#loop;
    this.#loop = null;
  }

  async stop(): Promise<void> {
    await this.pause();
    for (const client of [...this.#writers, this.#root]) client.close();
  }

  async #write(): Promise<void> {
    for (; !this.#isPaused; await sleep(20)) {
      const n = this.writes++;
      const key = `app/${n % 23}`;
      const put = { kind: 'put', key, value: `${n}`.repeat(n % 5 === 0 ? 1500 : 1), lease: '0', prev: false } as const;
      const op = n % 7 === 0 ? ({ kind: 'delete', key, rangeEnd: '', prev: false } as const) : put;
      const result = await (this.#writers[n % this.#writers.length] as RawClient).run(op, TIMEOUT_MS);
      if (!result.ok) this.failures.push(`write ${n}: ${result.error.message}`);
      else if (n % 40 === 39) await this.#compact(result.value.revision);
    }
  }

  async #compact(revision: number): Promise<void> {
    const [request, response] = ['CompactionRequest', 'CompactionResponse'];
    const result = await this.#root.call('KV/Compact', request, response, { revision }, TIMEOUT_MS);
    if (!result.ok) this.failures.push(`compaction at ${revision}: ${result.error.message}`);
  }
}
