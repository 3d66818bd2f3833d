import type { Pools } from '../../../base/memory/index.js';
import type { MemorySizes } from '../../mvcc/index.js';
import type { MemberConfig } from '../config.js';

const ONE_READ_BYTES_MIN = 12 << 20;

/** Returns the store's parts of the pools. */
export function storeSizesOf({ tuning }: MemberConfig, pools: Pools): MemorySizes {
  return {
    valueCacheBytes: Math.min(tuning.valueCacheBytes, Math.ceil((2 / 3) * pools.caches)),
    eventLogBytes: pools.buffer,
    readMemoryBytes: Math.min(tuning.readMemoryBytes, pools.responses),
    watchPlanBytes: Math.min(tuning.readMemoryBytes, pools.responses),
    // The plan of a read grows with its keys.
    oneReadBytesMax: Math.max(ONE_READ_BYTES_MIN, pools.keys / 3),
  };
}
