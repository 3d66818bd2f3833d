import type { Rng } from '../../../base/util/rng.js';
import type { SimCluster } from '../../env/cluster.js';
import type { SimOptions } from '../options.js';
import { heldMemory } from './held-memory.js';
import type { Oracle } from './oracle.js';

/** Buffers of a fixed size, such as those that build a snapshot. The simulator's budgets are too small to cover them. */
const FIXED_BYTES = 3_000_000;
/** The log that waits for the backup has this much under any budget. */
const BACKUP_BYTES = 4 << 20;
/** Copies of the values of half a megabyte that some clients write. Each share takes one, however small it is. */
const LARGE_VALUES_BYTES = 6_000_000;

/** I25: measures the members that have a memory budget at a few random moments of the load. */
export function checkMemory(cluster: SimCluster, oracle: Oracle, options: SimOptions, rng: Rng): void {
  const { backup, others, loadMs } = options;
  const hasLargeValues = others['bulk-writers'] || others['slow-readers'];
  const extra = FIXED_BYTES + (backup === 'none' ? 0 : BACKUP_BYTES) + (hasLargeValues ? LARGE_VALUES_BYTES : 0);
  const measure = (): void => {
    const { name, member, config } = rng.pick(cluster.nodes);
    const budget = config.memoryBudget ?? 0;
    if (member === null || budget === 0) return;
    const { bytes, largest } = heldMemory([member]);
    if (bytes <= budget + extra) return;
    oracle.report('I25 memory', `${name} holds ${bytes} bytes with a budget of ${budget}: ${largest}`);
  };
  if (cluster.nodes.every(({ config }) => !config.memoryBudget)) return;
  for (let i = 0; i < 4; i++) cluster.engine.schedule(1000 * rng.below(loadMs), measure);
}
