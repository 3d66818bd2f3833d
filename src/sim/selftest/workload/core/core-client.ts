import type { Rng } from '../../../../base/util/rng.js';
import type { Violation } from '../../../history/index.js';
import type { ClientKind, SimClient } from '../sim-client.js';
import type { Workload } from '../workload.js';
import { CoreHost } from './core-host.js';
import { CoreKeys } from './core-keys.js';
import { CoreLease } from './core-lease.js';
import { CoreWatch } from './core-watch.js';

/** The production client (src/client/core) on its own machine: keys, watches and a lease over shared connections. */
class CoreClient implements SimClient {
  readonly #work: Workload;
  readonly #keys: CoreKeys;
  readonly #watches: CoreWatch[];
  readonly #lease: CoreLease;

  constructor(work: Workload, id: number, rng: Rng) {
    this.#work = work;
    const host = new CoreHost(work, `core${id}`, rng.split('host'));
    this.#keys = new CoreKeys(work, host, rng.split('keys'));
    this.#lease = new CoreLease(work, host, rng.split('lease'));
    const watches = rng.below(4);
    this.#watches = Array.from(
      { length: watches },
      (_, i) => new CoreWatch(work, host, i + 1, rng.split(`watch ${i}`)),
    );
  }

  start(): void {
    this.#keys.start();
    this.#lease.start();
    for (const watch of this.#watches) watch.start();
  }

  waitsFor(): string | null {
    this.#lease.stop();
    if (this.#keys.busy || this.#lease.busy) return 'the client core has not ended a call';
    const revision = this.#work.log().length + 1;
    for (const watch of this.#watches) {
      const what = watch.waitsFor(revision, this.#watches);
      if (what !== null) return what;
    }
    return null;
  }

  violations(): readonly Violation[] {
    return this.#watches.flatMap((watch) => watch.violations(this.#work.log()));
  }
}

export const coreClients: ClientKind = {
  name: 'core',
  counts: [0, 0, 1, 1, 2],
  make: (work, id, rng) => new CoreClient(work, id, rng),
};
