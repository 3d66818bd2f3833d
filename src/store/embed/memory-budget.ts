import { memoryLimit } from '../../base/env/system/process-memory.js';
import { MEMORY_BUDGET_MIN } from '../../base/memory/index.js';
import { ConfigError } from '../server/index.js';

/**
 * Returns a member's budget in bytes: the configured value, or else the container's limit, or else 0 for no budget.
 * @throws ConfigError if the configured value is too small
 */
export function memoryBudgetOf(given = 0): number {
  if (given === 0) return memoryLimit();
  if (given >= MEMORY_BUDGET_MIN) return Number.isFinite(given) ? given : 0;
  const least = `${MEMORY_BUDGET_MIN >> 20}MiB`;
  throw new ConfigError(
    `--memory-budget must be at least ${least} (set to ${given} bytes); give a size such as 256MiB`,
  );
}
