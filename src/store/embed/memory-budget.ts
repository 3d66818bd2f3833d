import { memoryLimit } from '../../base/env/system/process-memory.js';
import { MEMORY_BUDGET_MIN } from '../../base/memory/index.js';
import { ConfigError } from '../server/index.js';

/**
 * Returns the budget of a member in bytes: the given one, else the limit of its container, else 0 for none.
 * @throws ConfigError if the given one is too small
 */
export function memoryBudgetOf(given = 0): number {
  if (given === 0) return memoryLimit();
  if (given >= MEMORY_BUDGET_MIN) return Number.isFinite(given) ? given : 0;
  const least = `${MEMORY_BUDGET_MIN >> 20}MiB`;
  throw new ConfigError(
    `--memory-budget must be at least ${least} (set to ${given} bytes); give a size such as 256MiB`,
  );
}
