import type { Pools } from '../../../base/memory/index.js';
import type { MemorySizes } from '../../mvcc/index.js';
import type { MemberConfig } from '../config.js';

const ONE_READ_BYTES_MIN = 12 << 20;

/** Derives the store's memory limits from the pools of the memory budget. */
export function storeSizesOf({ tuning }: MemberConfig, pools: Pools): MemorySizes {
  return {
    valueCacheBytes: Math.min(tuning.valueCacheBytes, Math.ceil((2 / 3) * pools.caches)),
    eventLogBytes: pools.buffer,
    readMemoryBytes: Math.min(tuning.readMemoryBytes, pools.responses),
    watchPlanBytes: Math.min(tuning.readMemoryBytes, pools.responses),
    // Scale with the pool of the keys, since a read's plan grows with the number of keys that it covers.
    oneReadBytesMax: Math.max(ONE_READ_BYTES_MIN, pools.keys / 3),
  };
}
