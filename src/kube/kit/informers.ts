import type { ApiClient, Gvr, Informer, Informers, KubeClock, Logger, ObjectOf } from './api.js';
import { isNamespaced } from './discovery.js';
import { ListWatchInformer } from './informer.js';

/** Informers shared by all controllers of a process: one list and watch for each resource. */
export class SharedInformers implements Informers {
  readonly #client: ApiClient;
  readonly #clock: KubeClock;
  readonly #log: Logger;
  readonly #random: () => number;
  readonly #informers = new Map<string, ListWatchInformer>();
  readonly #namespace: string;
  #stopped = false;

  /** @param namespace the only one to watch; '' for all */
  constructor(client: ApiClient, clock: KubeClock, log: Logger, random: () => number, namespace = '') {
    this.#namespace = namespace;
    this.#client = client;
    this.#clock = clock;
    this.#log = log;
    this.#random = random;
  }

  of<G extends Gvr>(gvr: G): Informer<ObjectOf<G>> {
    const at = `${gvr.group}/${gvr.version}/${gvr.plural}`;
    let informer = this.#informers.get(at);
    if (informer === undefined) {
      const client = this.#client.resource<Gvr>(gvr);
      informer = new ListWatchInformer({
        client,
        clock: this.#clock,
        log: this.#log,
        random: this.#random,
        namespace: this.#namespace,
        isNamespaced: () => isNamespaced(this.#client, gvr),
      });
      this.#informers.set(at, informer);
      if (!this.#stopped) informer.start();
    }
    return informer as unknown as Informer<ObjectOf<G>>;
  }

  async allSynced(): Promise<void> {
    await Promise.all([...this.#informers.values()].map((informer) => informer.whenSynced()));
  }

  stop(): void {
    this.#stopped = true;
    for (const informer of this.#informers.values()) void informer.stop();
  }
}
