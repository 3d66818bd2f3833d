/** Warns once that Keel's own controllers are not meant for machines with a kubelet. */

import { isForeignNode } from '../api/own-nodes.js';
import type { StartController } from '../kit/index.js';
import { keyOf, NODES, on, runController } from '../kit/index.js';

export const startRealNodeWarning: StartController = (context) => {
  const nodes = context.informers.of(NODES);
  let hasWarned = false;
  return runController(context, {
    name: 'real-node-warning',
    sources: [on(nodes, (node) => (hasWarned || !isForeignNode(node) ? [] : [keyOf(node)]))],
    async sync(node) {
      if (hasWarned) return;
      hasWarned = true;
      context.log.warn(
        `node "${node}" is not one of Keel's own, and Keel's controllers lack what real machines need: start with --kubernetes-bin to run those of Kubernetes`,
        { see: 'docs/kubernetes/real-nodes.md' },
      );
    },
  });
};
