/** Reports what the kubelets of one control plane would report about the pods of drawn scenarios. */
import type { Loose } from '../../../../../src/kube/api/object.js';
import { timeText } from '../../../../../src/kube/api/time-text.js';
import type { Server } from '../../differential/servers.js';
import { STRATEGIC } from '../../differential/servers.js';
import { running } from '../props.js';

/** Pods end at this time, so every backoff of a Job has passed already. */
const LONG_AGO = '2020-01-01T00:00:00Z';
const UNREADY = { type: 'Ready', status: 'False', lastTransitionTime: LONG_AGO };
const JOB_TRACKING = 'batch.kubernetes.io/job-tracking';
const SIGTERM_CODE = 143;

export const imageOf = (pod: Loose): string => pod.spec.containers[0].image;

export class Kubelet {
  readonly #server: Server;
  #started = 0;

  constructor(server: Server) {
    this.#server = server;
  }

  /** Takes the next step for a pod. A pod with a `broken` image runs, but never becomes ready. */
  async tend(pod: Loose): Promise<void> {
    if (!pod.spec.nodeName) return;
    const { deletionTimestamp, deletionGracePeriodSeconds } = pod.metadata;
    const { phase } = pod.status;
    if (deletionTimestamp === undefined) {
      if (phase === 'Pending') await this.#start(pod);
    } else if (phase === 'Pending' || phase === 'Running') {
      // A Job releases the pods that it stops. An exit before that would race with its count of failed indexes.
      const isEvicted = pod.status.conditions?.some(({ type }: Loose) => type === 'DisruptionTarget');
      if (isEvicted || !pod.metadata.finalizers?.includes(JOB_TRACKING)) await this.exit(pod, SIGTERM_CODE);
    } else if (deletionGracePeriodSeconds > 0) await this.#delete(pod, { gracePeriodSeconds: 0 });
  }

  exit(pod: Loose, exitCode: number): Promise<void> {
    const state = { terminated: { exitCode, finishedAt: LONG_AGO } };
    const containerStatuses = [{ name: 'c', image: imageOf(pod), imageID: '', ready: false, restartCount: 0, state }];
    return this.#report(pod, {
      phase: exitCode === 0 ? 'Succeeded' : 'Failed',
      conditions: [UNREADY],
      containerStatuses,
    });
  }

  failReadiness(pod: Loose): Promise<void> {
    return this.#report(pod, { conditions: [UNREADY] });
  }

  async evict(pod: Loose): Promise<void> {
    // Kubernetes withdraws this condition if it is old and the pod is not terminating yet.
    const disrupted = { type: 'DisruptionTarget', status: 'True', lastTransitionTime: timeText(Date.now()) };
    await this.#report(pod, { conditions: [UNREADY, disrupted] });
    await this.#delete(pod);
  }

  #start(pod: Loose): Promise<void> {
    const number = ++this.#started;
    const ready = imageOf(pod).startsWith('broken') ? 'False' : 'True';
    return this.#report(pod, running(`10.244.${(number >> 8) & 255}.${number & 255}`, ready));
  }

  #report(pod: Loose, status: Loose): Promise<void> {
    const { resourceVersion } = pod.metadata;
    return this.#call('PATCH', pod, '/status', { metadata: { resourceVersion }, status });
  }

  #delete(pod: Loose, options: Loose = {}): Promise<void> {
    return this.#call('DELETE', pod, '', { ...options, preconditions: { uid: pod.metadata.uid } });
  }

  async #call(method: string, { metadata }: Loose, subresource: string, body: Loose): Promise<void> {
    const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}${subresource}`;
    const response = await this.#server.call(method, path, body, method === 'PATCH' ? STRATEGIC : {});
    // After a conflict, the watch delivers the changed pod.
    if ([200, 404, 409].includes(response.code)) return;
    throw new Error(`${method} ${path}: ${response.code} ${response.body.message}`);
  }
}
