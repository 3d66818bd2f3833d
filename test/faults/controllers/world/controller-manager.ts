import { controllersFor, selectControllers } from '../../../../src/kube/app/controllers.js';
import type { Logger } from '../../../../src/kube/kit/index.js';
import { controllerContext } from '../../../../src/kube/kit/index.js';
import { clientOf } from './client.js';
import type { Network } from './network.js';

const CONTROLLERS = [
  ...['deployment', 'replicaset', 'statefulset', 'daemonset', 'job', 'endpoints', 'endpointslice'],
  ...['scheduler', 'garbage-collector', 'namespace', 'serviceaccount', 'root-ca-certificate-publisher'],
  ...['node-lifecycle', 'taint-eviction', 'pod-garbage-collector'],
  ...['persistentvolume-binder', 'persistentvolume-protection', 'persistentvolumeclaim-protection', 'ephemeral-volume'],
  ...['resourcequota', 'disruption', 'cronjob', 'ttl-after-finished'],
];
const RESTART_MS = 2000;
/** Events would double the writes of a run, and no controller reads them. */
const recorder = () => ({ event() {} });

/**
 * Starts the controllers, and starts them again after each crash. As in `keel kube`, they share one process and its informers.
 * @returns the function that stops them
 */
export function startControllerManager(network: Network, log: Logger, nodeGraceMs: number): () => void {
  let life: AbortController;
  let isStopped = false;
  const start = (): void => {
    if (isStopped) return;
    life = new AbortController();
    const link = network.link(life.signal);
    const shared = controllerContext({ client: clientOf(link, 'an informer'), log });
    const running = selectControllers(CONTROLLERS, controllersFor({ nodeGraceMs })).map(([name, startController]) =>
      startController({ ...shared, client: clientOf(link, name), recorder }),
    );
    life.signal.addEventListener('abort', () => {
      for (const controller of running) void controller.stop();
      shared.informers.stop();
    });
  };
  network.onCrash = () => {
    life.abort();
    network.delay(RESTART_MS, start);
  };
  start();
  return () => {
    isStopped = true;
    life.abort();
  };
}
