/** Each of these bugs turns a protection off, or locks a rightful client out. */
import type { GateBug } from './bug.js';

export const ACCESS_BUGS: readonly GateBug[] = [];
