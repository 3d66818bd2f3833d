/** A copy of one control plane's objects, kept by watches: hundreds of scenarios that poll would overload it. */
import type { Loose } from '../../../../../src/kube/api/object.js';
import type { Server } from '../../differential/servers.js';
import type { Kind } from '../stage.js';
import { PATHS } from '../stage.js';

export const MIRRORED: readonly Kind[] = [
  'Deployment',
  'ReplicaSet',
  'StatefulSet',
  'DaemonSet',
  'ControllerRevision',
  'Job',
  'CronJob',
  'Pod',
  'PersistentVolume',
  'PersistentVolumeClaim',
  'Endpoints',
  'EndpointSlice',
  'ResourceQuota',
  'PodDisruptionBudget',
  'Namespace',
  'Secret',
];
const DRAIN_MS = 25;

export class Mirror {
  /** By namespace and kind, then by name. */
  readonly #objects = new Map<string, Map<string, Loose>>();
  readonly #changedAt = new Map<string, number>();

  /** @param onPod called for each new or changed pod */
  async follow(server: Server, onPod: (pod: Loose) => void): Promise<void> {
    for (const kind of MIRRORED) {
      const watch = await server.watch(PATHS[kind].replace('/namespaces/*', ''));
      setInterval(() => {
        if (watch === undefined || watch.hasEnded) throw new Error(`the watch of ${kind} on port ${server.port} ended`);
        for (const { type, object } of watch.events.splice(0)) {
          this.#apply(kind, type, object);
          if (kind === 'Pod' && type !== 'DELETED') onPod(object);
        }
      }, DRAIN_MS).unref();
    }
  }

  list(namespace: string, kind: Kind): Loose[] {
    return [...(this.#objects.get(`${namespace}/${kind}`)?.values() ?? [])];
  }

  /** Returns the `performance.now()` of the last change in a namespace. */
  changedAt(namespace: string): number {
    return this.#changedAt.get(namespace) ?? 0;
  }

  #apply(kind: Kind, type: string, object: Loose): void {
    // An object without a namespace has that of its scenario at the start of its name.
    const { name, namespace = /^drawn-\d+/.exec(name)?.[0] } = object.metadata;
    const objects = this.#objects.get(`${namespace}/${kind}`) ?? new Map<string, Loose>();
    if (type === 'DELETED') objects.delete(name);
    else objects.set(name, object);
    this.#objects.set(`${namespace}/${kind}`, objects);
    this.#changedAt.set(namespace, performance.now());
  }
}
