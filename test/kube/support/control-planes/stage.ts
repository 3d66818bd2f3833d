/** The part of both clusters that one scenario has: a namespace, and the nodes, volumes and classes named after it. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Loose } from '../../../../src/kube/api/object.js';
import type { Answer, Server } from '../differential/servers.js';
import { comparable, differences } from './compare.js';

export const PATHS = {
  Namespace: '/api/v1/namespaces',
  Node: '/api/v1/nodes',
  PersistentVolume: '/api/v1/persistentvolumes',
  StorageClass: '/apis/storage.k8s.io/v1/storageclasses',
  PriorityClass: '/apis/scheduling.k8s.io/v1/priorityclasses',
  ServiceAccount: '/api/v1/namespaces/*/serviceaccounts',
  Secret: '/api/v1/namespaces/*/secrets',
  ResourceQuota: '/api/v1/namespaces/*/resourcequotas',
  Pod: '/api/v1/namespaces/*/pods',
  PersistentVolumeClaim: '/api/v1/namespaces/*/persistentvolumeclaims',
  Service: '/api/v1/namespaces/*/services',
  Endpoints: '/api/v1/namespaces/*/endpoints',
  EndpointSlice: '/apis/discovery.k8s.io/v1/namespaces/*/endpointslices',
  Deployment: '/apis/apps/v1/namespaces/*/deployments',
  ReplicaSet: '/apis/apps/v1/namespaces/*/replicasets',
  StatefulSet: '/apis/apps/v1/namespaces/*/statefulsets',
  DaemonSet: '/apis/apps/v1/namespaces/*/daemonsets',
  ControllerRevision: '/apis/apps/v1/namespaces/*/controllerrevisions',
  Job: '/apis/batch/v1/namespaces/*/jobs',
  CronJob: '/apis/batch/v1/namespaces/*/cronjobs',
  PodDisruptionBudget: '/apis/policy/v1/namespaces/*/poddisruptionbudgets',
} as const;

export type Kind = keyof typeof PATHS;
export type Scenario = (stage: Stage) => Promise<void>;

const POLL_MS = 250;

export class Stage {
  readonly name: string;
  /** Objects that were found equal. */
  compared = 0;
  readonly #planes: readonly [judge: Server, keel: Server];
  readonly #patienceMs: number;
  readonly #kinds = new Set<Kind>();

  constructor(name: string, planes: readonly [judge: Server, keel: Server], patienceMs: number) {
    this.name = name;
    this.#planes = planes;
    this.#patienceMs = patienceMs;
  }

  async open(): Promise<void> {
    await this.create('Namespace', { metadata: { name: this.name } });
    await this.wait('ServiceAccount', (accounts) => accounts.length > 0);
  }

  /** Names the kinds whose objects are compared from now on. */
  compare(...kinds: Kind[]): void {
    for (const kind of kinds) this.#kinds.add(kind);
  }

  /** Objects without a namespace get the scenario's name as a prefix. */
  own(name: string): string {
    return `${this.name}-${name}`;
  }

  create(kind: Kind, object: Loose): Promise<void> {
    return this.#onBoth((plane) => this.#call(plane, 'POST', kind, '', object));
  }

  /** @param path the name, perhaps with a subresource: `web/status` */
  patch(kind: Kind, path: string, patch: Loose): Promise<void> {
    return this.#onBoth((plane) => this.#call(plane, 'PATCH', kind, `/${path}`, patch));
  }

  /** A controller may have deleted the object first. */
  delete(kind: Kind, name: string, options: Loose = {}): Promise<void> {
    return this.#onBoth((plane) => this.#call(plane, 'DELETE', kind, `/${name}`, options, [404]));
  }

  /** Does what `kubectl replace` does, which drops the finalizers and annotations of controllers. */
  replace(kind: Kind, object: Loose): Promise<void> {
    const path = `/${object.metadata.name}`;
    return this.#onBoth(async (plane) => {
      const { resourceVersion } = (await this.#call(plane, 'GET', kind, path)).metadata;
      await this.#call(plane, 'PUT', kind, path, { ...object, metadata: { ...object.metadata, resourceVersion } });
    });
  }

  /** Deletes an object without a grace period, and removes the finalizers that still hold it. */
  async forceDelete(kind: Kind, name: string): Promise<void> {
    await this.delete(kind, name, { gracePeriodSeconds: 0 });
    await this.#onBoth((plane) =>
      this.#call(plane, 'PATCH', kind, `/${name}`, { metadata: { finalizers: null } }, [404]),
    );
  }

  /** Sends a create that admission may reject. Both planes must decide alike. */
  tryCreate(kind: Kind, object: Loose): Promise<void> {
    return this.sameResponse((plane) => plane.call('POST', PATHS[kind].replace('*', this.name), object));
  }

  /** @throws Error if the planes respond with different status codes */
  async sameResponse(send: (plane: Server) => Promise<Answer | undefined>): Promise<void> {
    const [theirs, ours] = await Promise.all(this.#planes.map(send));
    if (theirs?.code === ours?.code) return;
    const shown = (answer: Answer | undefined) => `${answer?.code} (${answer?.body.message ?? 'no message'})`;
    throw new Error(`Keel responds with ${shown(ours)}, not ${shown(theirs)}`);
  }

  /** Writes the status of pods whose names each plane has chosen by itself, as a kubelet would. */
  report(which: (pod: Loose) => boolean, status: Loose): Promise<void> {
    return this.#onBoth(async (plane) => {
      for (const { metadata } of (await this.#list(plane, 'Pod')).filter(which)) {
        await this.#call(plane, 'PATCH', 'Pod', `/${metadata.name}/status`, { status });
      }
    });
  }

  /** Waits until the condition holds on both planes. */
  wait(kind: Kind, holds: (objects: Loose[]) => boolean): Promise<void> {
    return this.#onBoth((plane) =>
      this.#poll(async () => {
        const objects = await this.#list(plane, kind);
        if (holds(objects)) return [];
        const seen = objects.map((object) => JSON.stringify([object.metadata.name, object.status]));
        return [`${plane === this.#planes[0] ? 'Kubernetes' : 'Keel'}: no ${kind} came to ${holds}`, ...seen];
      }),
    );
  }

  /** Waits until the condition holds for one object on both planes. */
  waitFor(kind: Kind, name: string, holds: (object: Loose) => unknown): Promise<void> {
    const check = (objects: Loose[]) => objects.some((object) => object.metadata.name === name && holds(object));
    return this.wait(kind, Object.assign(check, { toString: () => `${name}: ${holds}` }));
  }

  /** Waits until both planes have the same objects. A plane that is merely slower makes no difference. */
  agree(): Promise<void> {
    return this.#poll(async () => {
      const found: string[] = [];
      let count = 0;
      for (const kind of this.#kinds) {
        const [theirs = [], ours = []] = await Promise.all(this.#planes.map((plane) => this.#list(plane, kind)));
        found.push(...differences(comparable(kind, theirs), comparable(kind, ours), kind));
        count += theirs.length;
      }
      if (found.length === 0) this.compared += count;
      return found;
    });
  }

  async #poll(faults: () => Promise<string[]>): Promise<void> {
    for (const late = performance.now() + this.#patienceMs; ; await sleep(POLL_MS)) {
      const found = await faults();
      if (found.length === 0) return;
      if (performance.now() > late) throw new Error(found.join('\n'));
    }
  }

  async #onBoth(act: (plane: Server) => Promise<unknown>): Promise<void> {
    await Promise.all(this.#planes.map(act));
  }

  async #list(plane: Server, kind: Kind): Promise<Loose[]> {
    const { items } = await this.#call(plane, 'GET', kind, '');
    return PATHS[kind].includes('*')
      ? items
      : items.filter((item: Loose) => item.metadata.name.startsWith(this.own('')));
  }

  async #call(
    plane: Server,
    method: string,
    kind: Kind,
    rest: string,
    body?: Loose,
    tolerated: number[] = [],
  ): Promise<Loose> {
    const path = PATHS[kind].replace('*', this.name) + rest;
    const type = method === 'PATCH' ? 'application/strategic-merge-patch+json' : 'application/json';
    const answer = await plane.call(method, path, body, { 'content-type': type });
    if (answer.code >= 200 && answer.code < 300) return answer.body;
    if (tolerated.includes(answer.code)) return {};
    throw new Error(`${method} ${path}: ${answer.code} ${answer.body.message}`);
  }
}
