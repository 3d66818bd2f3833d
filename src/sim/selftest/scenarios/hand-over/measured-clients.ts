import type { Rng } from '../../../../base/util/rng.js';
import type { SimCluster } from '../../../env/cluster.js';
import type { SimNode } from '../../../env/node.js';
import { send } from '../../workload/requests.js';

/** Each member has one client, which writes, waits for the response, and pauses. */
export interface Load {
  readonly valueBytes: number;
  /** The mean of the random pause. */
  readonly pauseMs: number;
}

const TIMEOUT_MS = 5000;

/** Puts a load on a cluster, and measures it as its clients see it. */
export class MeasuredClients {
  /** All calls since the start that have failed or timed out. */
  failedCalls = 0;
  readonly #cluster: SimCluster;
  readonly #load: Load;
  /** For each member, the times of the calls that began during the measurement. A failed call takes for ever. */
  readonly #timesMs: number[][];
  #window = { from: Number.POSITIVE_INFINITY, until: Number.POSITIVE_INFINITY };
  #inFlight = 0;

  constructor(cluster: SimCluster, load: Load) {
    this.#cluster = cluster;
    this.#load = load;
    this.#timesMs = cluster.nodes.map((node) => {
      const times: number[] = [];
      this.#put(node, cluster.rng.split(node.name), times);
      return times;
    });
  }

  /** Measures the calls that begin from now on. After `ms` the clients stop. */
  measure(ms: number): void {
    const { now } = this.#cluster.engine;
    this.#window = { from: now, until: now + 1000 * ms };
  }

  /** Waits for the last calls. */
  finish(): void {
    this.#cluster.run(TIMEOUT_MS, () => this.#inFlight === 0);
  }

  mediansMs(): number[] {
    return this.#timesMs.map((times) => Math.round(times.toSorted((a, b) => a - b)[times.length >> 1] ?? TIMEOUT_MS));
  }

  #put(node: SimNode, rng: Rng, times: number[]): void {
    const { engine } = this.#cluster;
    const began = engine.now;
    if (began >= this.#window.until) return;
    let hasEnded = false;
    const end = (isOk: boolean): void => {
      if (hasEnded) return;
      hasEnded = true;
      this.#inFlight--;
      engine.cancel(timeout);
      if (!isOk) this.failedCalls++;
      if (began >= this.#window.from) times.push(isOk ? (engine.now - began) / 1000 : Number.POSITIVE_INFINITY);
      // A client that is refused at once waits too, so that the count of failures measures how long it was not served.
      const pauseUs = isOk ? rng.below(2000 * this.#load.pauseMs + 1) : began + 1000 * TIMEOUT_MS - engine.now;
      engine.schedule(pauseUs, () => this.#put(node, rng, times));
    };
    const timeout = engine.schedule(1000 * TIMEOUT_MS, () => end(false));
    const put = { kind: 'put', key: 'k', value: 'v'.repeat(this.#load.valueBytes), lease: '0', prev: false } as const;
    this.#inFlight++;
    node.enter((member) => send(member, put, { ok: () => end(true), fail: () => end(false) }));
  }
}
