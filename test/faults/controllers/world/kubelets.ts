import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { ApiClient } from '../../../../src/kube/kit/index.js';
import { NODES, PODS } from '../../../../src/kube/kit/index.js';
import type { History, Write } from '../history.js';
import { hasEnded, holds, imageOf, isDeleting, isReady, NAMESPACE, nameOf, uidOf } from '../objects.js';
import { ignoreTooLate } from './client.js';
import type { EventLoop } from './event-loop.js';

export const HEARTBEAT_MS = 15_000;

const nowText = (): string => new Date(Date.now()).toISOString().replace(/\.\d+/, '');

/** Plays the kubelets of all nodes. The tag of a pod's image says whether it becomes ready soon, late or never. */
export class Kubelets {
  /** The names of the nodes whose kubelet does nothing. */
  readonly silent = new Set<string>();
  readonly #loop: EventLoop;
  readonly #history: History;
  readonly #client: ApiClient;
  /** The timer of each pod's next step, by uid. */
  readonly #timers = new Map<string, unknown>();
  readonly #startMs: number;
  #addresses = 0;
  #isHealed = false;

  /** @param startMs the longest time that a pod takes to start */
  constructor(loop: EventLoop, history: History, client: ApiClient, startMs: number) {
    this.#startMs = startMs;
    this.#loop = loop;
    this.#history = history;
    this.#client = client;
  }

  observe({ object, after }: Write): void {
    if (object.kind !== 'Pod') return;
    if (after === undefined) this.#loop.clear(this.#timers.get(uidOf(object)));
    else this.#plan(after);
  }

  /** Brings all nodes back, and lets all pods become ready. */
  heal(): void {
    this.#isHealed = true;
    this.silent.clear();
    for (const pod of this.#history.all('Pod')) this.#plan(pod);
  }

  async sendHeartbeats(): Promise<void> {
    for (const node of this.#history.all('Node')) {
      if (this.silent.has(nameOf(node))) continue;
      const conditions = [{ type: 'Ready', status: 'True', lastHeartbeatTime: nowText() }];
      await this.#client.resource(NODES).update('', { ...node, status: { ...node.status, conditions } }, 'status');
      if (holds(node, 'Ready')) continue;
      for (const pod of this.#history.all('Pod')) if (pod.spec.nodeName === nameOf(node)) this.#plan(pod);
    }
  }

  async report(pod: KubeObject, phase: 'Running' | 'Succeeded' | 'Failed', { ready = false } = {}): Promise<void> {
    const now = nowText();
    const others = (pod.status.conditions ?? []).filter(({ type }: { type: string }) => type !== 'Ready');
    const conditions = [...others, { type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: now }];
    const podIP = pod.status.podIP ?? `10.244.${++this.#addresses >> 8}.${this.#addresses & 255}`;
    const terminated = { exitCode: phase === 'Failed' ? 1 : 0, finishedAt: now };
    const containerStatuses = phase === 'Running' ? [] : [{ name: 'app', state: { terminated } }];
    const status = { ...pod.status, phase, conditions, podIP, podIPs: [{ ip: podIP }], containerStatuses };
    await this.#client.resource(PODS).update(NAMESPACE, { ...pod, status }, 'status');
  }

  #plan(pod: KubeObject): void {
    this.#loop.clear(this.#timers.get(uidOf(pod)));
    const { nodeName } = pod.spec;
    if (nodeName === undefined) return;
    const after = (minMs: number, maxMs: number, step: () => Promise<unknown>): void => {
      const timer = this.#loop.set(this.#loop.rng.between(minMs, maxMs), () => {
        if (!this.silent.has(nodeName) && this.#history.named('Node', nodeName)) void step().catch(ignoreTooLate);
      });
      this.#timers.set(uidOf(pod), timer);
    };
    const readiness = this.#isHealed ? 'soon' : imageOf(pod).split('-')[1];
    const isOfJob = pod.spec.restartPolicy === 'Never';
    const becomeReady = () => this.report(pod, 'Running', { ready: true });
    if (hasEnded(pod)) {
      const remove = () => this.#client.resource(PODS).delete(NAMESPACE, nameOf(pod), { gracePeriodSeconds: 0 });
      if (pod.metadata.deletionGracePeriodSeconds) after(1, 100, remove);
    } else if (isDeleting(pod)) after(5, 2000, () => this.report(pod, this.#loop.rng.pick(['Failed', 'Succeeded'])));
    else if (isReady(pod)) {
      if (isOfJob) after(100, 5000, () => this.report(pod, 'Succeeded'));
    } else if (pod.status.phase === 'Pending') {
      after(1, this.#startMs, readiness === 'soon' ? becomeReady : () => this.report(pod, 'Running'));
    } else if (readiness !== 'never') after(2000, 10_000, becomeReady);
  }
}
