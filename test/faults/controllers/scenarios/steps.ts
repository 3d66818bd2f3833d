/** Draws what users, pods and nodes do, and the faults. */
import fc from 'fast-check';
import { BUILT_IN_OBJECTS } from '../manifests.js';
import type { Drawn } from './arbitraries.js';
import { among, between, weighted } from './arbitraries.js';
import { readiness } from './workloads.js';

export const action = <const D, T extends object>(
  weight: number,
  does: D,
  fields: { [K in keyof T]: fc.Arbitrary<T[K]> },
) =>
  weighted(
    weight,
    fc.record({ does: fc.constant(does), ...fields }) as fc.Arbitrary<unknown> as fc.Arbitrary<{ does: D } & T>,
  );

const propagationPolicy = among('Background', 'Foreground', 'Orphan');
/** node-1 always stays, and has room for all pods. */
const node = among('node-2', 'node-3');

export const rollouts = [action(14, 'roll out', { readiness }), action(3, 'roll back', {})];
export const scale = action(5, 'scale', { replicas: between(0, 4) });
export const pause = action(3, 'pause or resume', {});
export const deleteCrd = action(12, 'delete the CRD', {});
export const reinstallCrd = action(12, 'install the CRD again', {});
/** From then on, a policy rejects each write of the object by a controller, until all pods may become ready. */
export const protect = (...kinds: string[]) => action(1, 'protect', { kind: among(...kinds), object: between(0, 5) });
export const deleteNamespace = action(1, 'delete the namespace', {});
export const createNamespace = action(1, 'create the namespace', {});
export const deletions = [
  action(4, 'delete', { propagationPolicy, createsAgain: fc.boolean() }),
  action(1, 'delete by force', {}),
  action(1, 'create', {}),
  deleteNamespace,
];
export const replace = action(2, 'replace', {});
/** It mends a volume, raises a quota, relaxes a budget, or edits a schedule. */
export const correct = action(3, 'correct', {});
export const deleteClaim = action(6, 'delete a claim', { claim: between(0, 2) });
export const deleteBuiltIn = action(1, 'delete a built-in object', {
  object: among('service', ...(Object.keys(BUILT_IN_OBJECTS) as (keyof typeof BUILT_IN_OBJECTS)[])),
});
export const evict = action(10, 'strike a pod', { pod: between(0, 3), fate: among('is evicted') });
export const strikeNode = action(3, 'strike a node', {
  node,
  fate: among('is deleted', 'changes its pool', 'falls silent'),
});
export const deleteService = action(1, 'delete the Service', { propagationPolicy, createsAgain: fc.boolean() });
export const mishaps = [
  action(8, 'strike a pod', {
    pod: between(0, 3),
    fate: among('fails', 'exits', 'turns unready', 'is evicted', 'is deleted by force', 'loses its labels'),
  }),
  strikeNode,
  action(2, 'forbid new pods', {}),
  deleteService,
  replace,
  ...deletions,
];
export const anyAction = fc.oneof(
  ...rollouts,
  scale,
  pause,
  deleteCrd,
  correct,
  deleteClaim,
  deleteBuiltIn,
  createNamespace,
  ...mishaps,
);

/** `workload` is the resource of the step's workload, and `revisions` is that of its ReplicaSets, ControllerRevisions or Jobs. */
export const INFORMERS = [
  'pods',
  'pods',
  'pods',
  'workload',
  'workload',
  'revisions',
  'nodes',
  'services',
  'endpointslices',
];
const skips = fc.oneof(between(0, 1), between(0, 10));

export function faultsOf(informers: string[]) {
  const stall = { informer: among(...informers), forMs: among(500, 3000, 20_000) };
  return fc.oneof(
    action(3, 'lag', stall),
    action(2, 'relist', stall),
    // `creator` is the controller that creates the workload's pods, or else the one that acts on the workload.
    action(2, 'slow', { controller: among('creator', 'garbage-collector', 'scheduler'), forMs: among(3000, 20_000) }),
    action(1, 'slow admission', { forMs: among(3000, 20_000) }),
    action(1, 'crash', { skips, strikes: among(1) }),
    action(2, 'reject', { skips, strikes: among(1, 3, 25) }),
    action(2, 'lose', { skips, strikes: among(1, 3) }),
    action(1, 'replace', { method: among('DELETE', 'PATCH', 'PUT'), skips, strikes: among(1, 3, 25) }),
  );
}

export type Action = Drawn<typeof anyAction | typeof reinstallCrd.arbitrary | ReturnType<typeof protect>['arbitrary']>;
export type Fault = Drawn<ReturnType<typeof faultsOf>>;
