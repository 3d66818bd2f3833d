import { backupBytesOf, MEMORY_BUDGET_MIN } from '../../base/memory/index.js';
import type { Logger } from '../../base/util/interfaces/log.js';
import type { MemberConfig } from '../server/index.js';

/** Warns if the backup does not fit into the memory budget. The member still starts, since a small store may need less memory. */
export function warnOfBackupMemory(log: Logger, config: MemberConfig): void {
  const { memoryBudget = 0 } = config;
  const backupBytes = backupBytesOf(config);
  const needed = MEMORY_BUDGET_MIN + backupBytes;
  if (memoryBudget === 0 || backupBytes === 0 || memoryBudget >= needed) return;
  log.warn(
    `this backup needs a memory budget of at least ${needed >> 20}MiB; raise the memory limit or --memory-budget`,
    {
      caller: 'store/embed/backup-budget.ts',
      'memory-budget': memoryBudget,
    },
  );
}
