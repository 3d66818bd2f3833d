import type { Logger } from '../../../../src/base/util/interfaces/log.js';
import type { Event } from '../../../../src/base/wire/index.js';
import type { Write } from '../history.js';
import { History } from '../history.js';
import { isDeleting, ownersOf } from '../objects.js';
import { replaceObject } from '../replace-object.js';
import { SERVER, startServer } from './api-server.js';
import { clientOf, ignoreTooLate } from './client.js';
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
  /** A second API server on the same store, which runs its own loops. */
  readonly secondServer?: { readonly lagMs: number; readonly servesControllers: boolean } | null | undefined;
  readonly log: Logger;
  onWrite(write: Write, history: History): void;
}

export type World = Awaited<ReturnType<typeof startWorld>>;

/** Starts a store, an API server, the controllers and the kubelets. Call it inside of `loop.drive`. */
export async function startWorld(loop: EventLoop, options: WorldOptions) {
  const { earlier, latencyMs, hasHeartbeats, secondServer, log, onWrite } = options;
  const history = new History();
  let isStarted = false;
  const store = new MemoryStore(loop, earlier, (event) => {
    const wasAtRest = history.isAtRest;
    const write = history.record(event, isStarted ? writer() : '');
    if (!isStarted) return;
    if (mayMislead(write, wasAtRest)) history.disturb();
    onWrite(write, history);
    kubelets.observe(write);
  });
  const server = await startServer(loop, store, log);
  const late = { queue: [] as (() => void)[], lastMs: 0 };
  const carryLate = (deliver: () => void): void => {
    if (!isStarted) return loop.defer(deliver);
    late.queue.push(deliver);
    late.lastMs = Math.max(late.lastMs, loop.now + network.serverLagMs);
    network.delay(late.lastMs - loop.now, () => late.queue.shift()!());
  };
  const second = secondServer ? await startServer(loop, store.behind(carryLate), log) : undefined;
  const writer = (): string => (second === undefined || second.writer() === SERVER ? server : second).writer();
  // Pods that start within a few round trips race with the controllers' reaction to the pods before them.
  const kubelets = new Kubelets(loop, history, clientOf(server, 'the kubelet'), 5 * latencyMs);
  const network = new Network(loop, secondServer?.servesControllers ? second! : server, history, latencyMs);
  const user = clientOf(server, USER);
  network.serverLagMs = secondServer?.lagMs ?? 0;
  network.replace = (object) => replaceObject(user, object).catch((error) => void ignoreTooLate(error));
  history.timeline.length = 0;
  isStarted = true;
  const startControllers = () => startControllerManager(network, log, hasHeartbeats ? HEARTBEAT_MS + 5000 : Infinity);
  let stopManager = startControllers();
  const stopControllers = (): void => stopManager();
  const restart = async (): Promise<void> => {
    stopControllers();
    await server.restart();
    await second?.restart();
    stopManager = startControllers();
  };
  const heartbeats = hasHeartbeats ? setInterval(() => kubelets.sendHeartbeats(), HEARTBEAT_MS) : undefined;
  const stop = async (): Promise<void> => {
    isStarted = false;
    clearInterval(heartbeats);
    for (const node of history.all('Node')) kubelets.silent.add(node.metadata.name!);
    stopControllers();
    await server.stop();
    await second?.stop();
  };
  return { loop, store, history, network, kubelets, user, stopControllers, restart, stop };
}

/** Whether a controller of a workload may rightly break its limits because it has not seen this write yet. */
function mayMislead({ actor, before, after, object }: Write, wasAtRest: boolean): boolean {
  if (object.kind === 'Node' || /^(node|taint|namespace|.*garbage)-/.test(actor)) return true;
  if (before !== undefined && ownersOf(before).length !== ownersOf(object).length) return true;
  return actor === USER && (!wasAtRest || object.kind === 'Pod' || after === undefined || isDeleting(after));
}
