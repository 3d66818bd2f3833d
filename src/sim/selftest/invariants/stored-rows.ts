import type { Rng } from '../../../base/util/rng.js';
import { readLeases } from '../../../store/lease/index.js';
import type { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import { contrast } from '../../history/words.js';
import type { Oracle } from './oracle.js';

/**
 * Reads a table from a running member's backend from time to time, past all caches. Rows in the store, in the flush in
 * flight and in memory must add up to the current state: a deletion in memory hides a stored row.
 */
export class StoredRows {
  readonly #cluster: SimCluster;
  readonly #oracle: Oracle;
  readonly #rng: Rng;
  #over = false;

  constructor(cluster: SimCluster, oracle: Oracle, rng: Rng) {
    this.#cluster = cluster;
    this.#oracle = oracle;
    this.#rng = rng;
  }

  start(): void {
    this.#cluster.engine.schedule(this.#rng.between(50, 600) * 1000, () => {
      if (this.#over) return;
      this.#ask(this.#rng.pick(this.#cluster.nodes));
      this.start();
    });
  }

  stop(): void {
    this.#over = true;
  }

  #ask(node: SimNode): void {
    // A member that knows of its removal closes its store, even if a list has named it again.
    const isRemoved = node.member !== null && this.#oracle.isRemoved(node.member.memberId);
    if (node.leaving || isRemoved || this.#oracle.installing.has(node.name)) return;
    node.enter((member) => {
      const { backend } = member.inside;
      const before = member
        .leases()
        .map((id) => `lease ${id}`)
        .sort()
        .join(', ');
      readLeases(backend, (err, rows) => {
        if (err !== null) return;
        const found = rows
          .map((row) => `lease ${row.id}`)
          .sort()
          .join(', ');
        if (found === before) return;
        this.#oracle.report(
          'I11 rows',
          `the backend of ${node.name} has other leases than its memory${contrast(before || 'none', found || 'none')}`,
        );
      });
    });
  }
}
