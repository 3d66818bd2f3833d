import { KUBE_TARGETS } from './kube/index.js';
import { STORE_TARGETS } from './store/index.js';
import type { FuzzTarget } from './target.js';

export const TARGETS: readonly FuzzTarget[] = [...STORE_TARGETS, ...KUBE_TARGETS];

/** @throws if no target has this name */
export function targetNamed(name: string): FuzzTarget {
  const target = TARGETS.find((t) => t.name === name);
  if (target === undefined) throw new Error(`no target "${name}"; there are ${TARGETS.map((t) => t.name).join(', ')}`);
  return target;
}
