import type { ApiClientOptions, Gvr, ResourceClient } from '../../../../src/kube/kit/index.js';
import { ApiStatusError, HttpApiClient } from '../../../../src/kube/kit/index.js';
import { sleep } from '../../../support/servers/member-process.js';

/** The outcome of a write is unknown: its server died, was silent, or could not reach the store. */
export class UnknownOutcome extends Error {}

const CALL_MS = 5000;
const PAUSE_MS = 150;

/** A client of several servers, as one behind a load balancer: what fails at one is asked of the next. */
export class SteadyClient {
  readonly #clients: readonly HttpApiClient[];
  #turn: number;

  constructor(servers: readonly ApiClientOptions[], turn: number) {
    this.#clients = servers.map((one) => new HttpApiClient({ ...one, userAgent: 'chaos', timeoutMs: CALL_MS }));
    this.#turn = turn;
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  /** Retries until a server answers. @throws ApiStatusError for refusals; Error after two minutes without an answer */
  async read<T>(gvr: Gvr, call: (resource: ResourceClient) => Promise<T>): Promise<T> {
    for (const late = Date.now() + 120_000; ; ) {
      try {
        return await this.write(gvr, call);
      } catch (err) {
        if (!(err instanceof UnknownOutcome) || Date.now() > late) throw err;
      }
    }
  }

  /** Asks once. @throws ApiStatusError for refusals, UnknownOutcome */
  async write<T>(gvr: Gvr, call: (resource: ResourceClient) => Promise<T>): Promise<T> {
    const client = this.#clients[this.#turn % this.#clients.length]!;
    try {
      return await call(client.resource(gvr));
    } catch (err) {
      if (err instanceof ApiStatusError && err.code < 500 && err.code !== 429) throw err;
      this.#turn++;
      await sleep(PAUSE_MS);
      throw new UnknownOutcome((err as Error).message);
    }
  }
}
