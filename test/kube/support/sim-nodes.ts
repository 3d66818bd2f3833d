import type { StartController } from '../../../src/kube/kit/index.js';
import type { SimNodesOptions } from '../../../src/kube/node/index.js';
import { startSimNodes } from '../../../src/kube/node/index.js';

/** Simulated nodes that run like a controller of a KubeWorld. */
export function simNodes(options: SimNodesOptions): StartController {
  return (context) => {
    const nodes = startSimNodes(context, options);
    return { name: 'nodes', stop: () => nodes.stop() };
  };
}
