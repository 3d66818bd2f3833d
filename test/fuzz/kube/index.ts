import type { FuzzTarget } from '../target.js';

export const KUBE_TARGETS: readonly FuzzTarget[] = [];
