export { Admission, type AdmissionLimits } from './admission.js';
export { MemoryBudget } from './budget.js';
export { ClientMonitor } from './client-monitor.js';
export { ClientReader, type SendQueue, TRUNCATED_BYTES } from './client-reader.js';
export { FairQueue } from './fair-queue.js';
export { backupBytesOf, MEMORY_BUDGET_MIN, type Pools, poolsOf } from './pools.js';
export { type Reservation, Semaphore } from './semaphore.js';
export { SendWindow } from './send-window.js';
export { type SpillFile, SpillFolder } from './spill.js';
