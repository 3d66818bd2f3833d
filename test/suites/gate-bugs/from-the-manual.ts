/** These bugs were written from the manual's promises, without a look at the tests. */
import type { GateBug } from './bug.js';

export const MANUAL_BUGS: readonly GateBug[] = [];
