import type { Logger } from '../../../../src/base/util/interfaces/log.js';
import type { Event } from '../../../../src/base/wire/index.js';
import type { Write } from '../history.js';
import { History } from '../history.js';
import { isDeleting, ownersOf } from '../objects.js';
import { startServer } from './api-server.js';
import { clientOf } from './client.js';
import { startControllerManager } from './controller-manager.js';
import type { EventLoop } from './event-loop.js';
import { HEARTBEAT_MS, Kubelets } from './kubelets.js';
import { MemoryStore } from './memory-store.js';
import { Network } from './network.js';

export const USER = 'the user';

export interface WorldOptions {
  /** What the store holds at the start. */
  readonly earlier: readonly Event[];
  readonly latencyMs: number;
  /** Heartbeats would be most of a run's writes, so nodes need none unless one of them is to fall silent. */
  readonly hasHeartbeats: boolean;
  readonly log: Logger;
  onWrite(write: Write, history: History): void;
}

export type World = Awaited<ReturnType<typeof startWorld>>;

/** Starts a store, an API server, the controllers and the kubelets. Call it inside of `loop.drive`. */
export async function startWorld(loop: EventLoop, { earlier, latencyMs, hasHeartbeats, log, onWrite }: WorldOptions) {
  const history = new History();
  let isStarted = false;
  const store = new MemoryStore(loop, earlier, (event) => {
    const wasAtRest = history.isAtRest;
    const write = history.record(event, isStarted ? server.writer() : '');
    if (!isStarted) return;
    if (mayMislead(write, wasAtRest)) history.disturb();
    onWrite(write, history);
    kubelets.observe(write);
  });
  const server = await startServer(loop, store, log);
  // Pods that start within a few round trips race with the controllers' reaction to the pods before them.
  const kubelets = new Kubelets(loop, history, clientOf(server, 'the kubelet'), 5 * latencyMs);
  const network = new Network(loop, server, history, latencyMs);
  history.timeline.length = 0;
  isStarted = true;
  const startControllers = () => startControllerManager(network, log, hasHeartbeats ? HEARTBEAT_MS + 5000 : Infinity);
  let stopManager = startControllers();
  const stopControllers = (): void => stopManager();
  const restart = async (): Promise<void> => {
    stopControllers();
    await server.restart();
    stopManager = startControllers();
  };
  const heartbeats = hasHeartbeats ? setInterval(() => kubelets.sendHeartbeats(), HEARTBEAT_MS) : undefined;
  const stop = async (): Promise<void> => {
    isStarted = false;
    clearInterval(heartbeats);
    for (const node of history.all('Node')) kubelets.silent.add(node.metadata.name!);
    stopControllers();
    await server.stop();
  };
  return { loop, store, history, network, kubelets, user: clientOf(server, USER), stopControllers, restart, stop };
}

/** Whether a controller of a workload may rightly break its limits because it has not seen this write yet. */
function mayMislead({ actor, before, after, object }: Write, wasAtRest: boolean): boolean {
  if (object.kind === 'Node' || /^(node|taint|namespace|.*garbage)-/.test(actor)) return true;
  if (before !== undefined && ownersOf(before).length !== ownersOf(object).length) return true;
  return actor === USER && (!wasAtRest || object.kind === 'Pod' || after === undefined || isDeleting(after));
}
