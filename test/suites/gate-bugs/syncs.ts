/** Each of these bugs leaves out a sync, or ignores its failure. */
import type { GateBug } from './bug.js';

export const SYNC_BUGS: readonly GateBug[] = [];
