/** Marks of the nodes that Keel runs itself, as opposed to machines with a kubelet. */
import type { Node } from './api-types.js';

/** Label of each such node: `sim` or `process`. */
export const RUNTIME_LABEL = 'node.keel/runtime';
/** A Node that somebody else has created is simulated while this label is `true`. */
export const SIMULATE_LABEL = 'node.keel/simulate';
/** Annotation with the URL of the API server in whose process the node runs, `https://10.0.0.5:6443`. */
export const NODE_SERVER = 'node.keel/server';
/** Provisioner of the volumes that are directories of such nodes. */
export const OWN_PROVISIONER = 'keel.dev/host-path';

export function isOwnNode({ metadata }: Node): boolean {
  return metadata.labels?.[RUNTIME_LABEL] !== undefined;
}
