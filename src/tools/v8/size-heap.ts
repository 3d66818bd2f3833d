import { usedBytes } from '../../base/env/system/process-memory.js';
import { poolsOf } from '../../base/memory/index.js';
import type { MemberConfig, RunningMember } from '../../index.js';
import { memoryBudgetOf } from '../../store/embed/memory-budget.js';
import { collectBuffers } from './buffer-gc.js';
import { growHeapFreely, keepYoungGenerationSmall } from './heap-flags.js';

/**
 * Sizes V8's heap for a program that runs one member and little else.
 * @returns a function to call with each member that the program starts
 * @throws ConfigError if the memory budget is too small
 */
export function sizeHeapFor(config: Partial<MemberConfig>): (running: RunningMember) => void {
  const budget = memoryBudgetOf(config.memoryBudget);
  const planned = { budget, scale: 1, pools: poolsOf({ ...config, memoryBudget: budget }) };
  let running: RunningMember | null = null;
  // A member that has reopened its data directory has a new budget.
  const memory = () => running?.member.memory ?? planned;
  // The larger young generation saves about 5 % of the CPU time under Kubernetes.
  keepYoungGenerationSmall(planned.pools.garbage >= 32 << 20 ? 16 << 20 : 8 << 20);
  growHeapFreely(() => 2 * memory().pools.garbage * memory().scale);
  collectBuffers(() => ({ garbageBytes: memory().pools.garbage, budget: memory().budget }));
  return (started) => {
    running = started;
    // Even a budget from the flag is that of the whole process.
    running.member.memory.measure = usedBytes;
  };
}
