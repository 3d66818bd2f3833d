/** Marks of the nodes that Keel runs itself, as opposed to machines with a kubelet. */
import type { Node, NodeSelectorTerm, VolumeNodeAffinity } from './api-types.js';
import { hasCondition } from './conditions.js';
import { equalJson } from './json-value.js';

/** Label of each such node: `sim` or `process`. */
export const RUNTIME_LABEL = 'node.keel/runtime';
/** A Node that somebody else has created is simulated while this label is `true`. */
export const SIMULATE_LABEL = 'node.keel/simulate';
/** Annotation with the URL of the API server in whose process the node runs, `https://10.0.0.5:6443`. */
export const NODE_SERVER = 'node.keel/server';
/** Label of a process node with the id of its data directory, which outlasts the names of the machine. */
export const MACHINE_LABEL = 'node.keel/machine';
/** Provisioner of the volumes that are directories of such nodes. */
export const OWN_PROVISIONER = 'keel.dev/host-path';

export function isOwnNode({ metadata }: Node): boolean {
  return metadata.labels?.[RUNTIME_LABEL] !== undefined;
}

/** Whether somebody else runs the node, or nobody does. */
export function isForeignNode(node: Node): boolean {
  return !isOwnNode(node) && node.metadata.labels?.[SIMULATE_LABEL] !== 'true';
}

export function isProcessNode({ metadata }: Node): boolean {
  return metadata.labels?.[RUNTIME_LABEL] === 'process';
}

/** Whether pods really run on the node, or will once it is up again. A Node that a test has only created runs none. */
export function runsPrograms(node: Node): boolean {
  if (!isForeignNode(node)) return isProcessNode(node);
  return Boolean(node.status.nodeInfo?.kubeletVersion) || hasCondition(node, 'Ready');
}

/** Place of a volume that is not tied to a machine yet. */
export const ON_ANY_OWN_NODE: NodeSelectorTerm[] = [{ matchExpressions: [{ key: RUNTIME_LABEL, operator: 'Exists' }] }];

export function isUntied(affinity: VolumeNodeAffinity | undefined): boolean {
  return equalJson(affinity?.required?.nodeSelectorTerms, ON_ANY_OWN_NODE);
}

/** Returns the place of a volume whose directory is on this machine. Simulated pods read no files, so they may use it. */
export function onMachine(id: string): NodeSelectorTerm[] {
  return [
    { matchExpressions: [{ key: MACHINE_LABEL, operator: 'In', values: [id] }] },
    { matchExpressions: [{ key: RUNTIME_LABEL, operator: 'In', values: ['sim'] }] },
  ];
}
