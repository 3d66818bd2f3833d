/**
 * Lets one node at a time use a volume that serves only one. A pod enters itself in an annotation of the volume before
 * it starts. That write depends on the volume's resourceVersion, so only one of two nodes that try at once succeeds.
 */
import type { PersistentVolume, Pod } from '../../api/api-types.js';
import { claimsOf } from '../../api/pod-claims.js';
import type { ControllerContext } from '../../kit/index.js';
import { isConflict, orNull, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS } from '../../kit/index.js';
import { hasItsVolumes, servesOneNode } from '../../kit/own-volumes.js';
import { RuntimeError } from '../runtime/runtime.js';
import { isFinal } from '../spec/phase.js';

/** Pods that were given the volume, as `name/uid,name/uid`. The next pod removes those that have ended. */
const USED_BY = 'node.keel/used-by';
const BY_CLAIM = 'attached-claim';

export class VolumeAttacher {
  readonly #context: ControllerContext;
  /** The pods of one claim take turns, since their writes to its volume would conflict. By `namespace/name`. */
  readonly #turns = new Map<string, Promise<void>>();

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /**
   * Takes the pod's volumes for its node. A pod that has them already keeps them, whoever else uses them.
   * @throws RuntimeError if another pod must end first
   */
  async attach(pod: Pod): Promise<void> {
    if (hasItsVolumes(pod)) return;
    // All pods take their volumes in the same order, so that two never wait for each other.
    for (const claim of claimsOf(pod).sort()) {
      const key = `${pod.metadata.namespace}/${claim}`;
      const take = () => this.#take(pod, claim);
      const taken = Promise.resolve(this.#turns.get(key)).then(take, take);
      this.#turns.set(key, taken);
      await taken.finally(() => this.#turns.get(key) === taken && this.#turns.delete(key));
    }
  }

  async #take(pod: Pod, claim: string): Promise<void> {
    const { client } = this.#context;
    const { namespace = '' } = pod.metadata;
    const name = (await orNull(client.resource(PERSISTENT_VOLUME_CLAIMS).get(namespace, claim)))?.spec.volumeName;
    if (!name) return;
    const volumes = client.resource(PERSISTENT_VOLUMES);
    for (;;) {
      const volume = await orNull(volumes.get('', name));
      if (volume === null || !servesOneNode(volume)) return;
      const users = await this.#usersOf(volume, namespace, claim);
      if (users.some((user) => user.metadata.uid === pod.metadata.uid)) return;
      checkFree(volume, pod, users);
      const annotations = { ...volume.metadata.annotations, [USED_BY]: [...users, pod].map(entryOf).join(',') };
      try {
        await volumes.update('', { ...volume, metadata: { ...volume.metadata, annotations } });
        return;
      } catch (err) {
        if (!isConflict(err)) throw err;
      }
    }
  }

  /** Returns the pods that use the volume. Those that an earlier version of Keel started are not in the annotation. */
  async #usersOf({ metadata }: PersistentVolume, namespace: string, claim: string): Promise<Pod[]> {
    const { client, informers } = this.#context;
    const pods = informers.of(PODS);
    pods.addIndex(BY_CLAIM, (pod) => claimsOf(pod).map((name) => `${pod.metadata.namespace}/${name}`));
    const cached = pods.byIndex(BY_CLAIM, `${namespace}/${claim}`).filter((pod) => !isFinal(pod.status.phase));
    const entered = metadata.annotations?.[USED_BY]?.split(',') ?? [];
    const users: Pod[] = [];
    for (const entry of new Set([...entered, ...cached.filter(hasItsVolumes).map(entryOf)])) {
      const [name] = entry.split('/');
      if (!name) continue;
      // The cache may lag behind the volume, so the server decides where the two disagree.
      const agreed = entered.includes(entry) ? cached.find((pod) => entryOf(pod) === entry) : undefined;
      const pod = agreed ?? (await orNull(client.resource(PODS).get(namespace, name)));
      if (pod !== null && entryOf(pod) === entry && !isFinal(pod.status.phase)) users.push(pod);
    }
    return users;
  }
}

function entryOf({ metadata }: Pod): string {
  return `${metadata.name}/${metadata.uid}`;
}

/** @throws RuntimeError with the event of Kubernetes, if the pod cannot join the volume's users */
function checkFree({ metadata, spec }: PersistentVolume, pod: Pod, users: readonly Pod[]): void {
  if (users.length === 0) return;
  const volume = `volume ${JSON.stringify(metadata.name)}`;
  if (!users.some((user) => user.spec.nodeName === pod.spec.nodeName)) {
    const names = users.map((user) => user.metadata.name).join(', ');
    const message = `Waiting for detach for ${volume} Volume is already used by pod(s) ${names}`;
    throw new RuntimeError('FailedAttachVolume', message);
  }
  if (spec.accessModes?.includes('ReadWriteOncePod')) {
    const why = 'volume uses the ReadWriteOncePod access mode and is already in use by another pod';
    throw new RuntimeError('FailedMount', `MountVolume.SetUp failed for ${volume} : ${why}`);
  }
}
