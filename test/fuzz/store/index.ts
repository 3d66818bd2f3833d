import type { FuzzTarget } from '../target.js';
import { hpack } from './hpack.js';

export const STORE_TARGETS: readonly FuzzTarget[] = [hpack];
