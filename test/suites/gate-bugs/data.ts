/** Each of these bugs makes a tool, the client or the web UI lose data or show wrong data. */
import type { GateBug } from './bug.js';

export const DATA_BUGS: readonly GateBug[] = [];
