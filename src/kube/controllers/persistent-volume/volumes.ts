import type { ObjectReference, PersistentVolume, PersistentVolumeClaim } from '../../api/api-types.js';
import type { ControllerContext, EventRecorder } from '../../kit/index.js';
import { orNull, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES } from '../../kit/index.js';
import { writeStatus } from '../write-status.js';
import { BOUND_BY, isOurs, PROVISIONED_BY } from './provision.js';

/** Updates the phase of volumes, and reclaims them when their claim is gone. */
export class VolumeReclaimer {
  readonly #context: ControllerContext;
  readonly #events: EventRecorder;
  readonly #lookAt: (claim: string) => void;

  /** @param lookAt queues a claim for binding, by `namespace/name` */
  constructor(context: ControllerContext, events: EventRecorder, lookAt: (claim: string) => void) {
    this.#context = context;
    this.#events = events;
    this.#lookAt = lookAt;
  }

  async sync(name: string): Promise<void> {
    const volume = this.#context.informers.of(PERSISTENT_VOLUMES).get('', name);
    if (volume === undefined || volume.metadata.deletionTimestamp !== undefined) return;
    const ref = volume.spec.claimRef;
    if (!ref) return this.#setPhase(volume, 'Available');
    if (!ref.uid) {
      // Reserved by hand for a claim that is not bound yet.
      this.#lookAt(`${ref.namespace}/${ref.name}`);
      return this.#setPhase(volume, 'Available');
    }
    const claim = await this.#claimOf(ref);
    if (claim === undefined) return this.#release(volume);
    const bound = claim.spec.volumeName ?? '';
    if (bound === name) return this.#setPhase(volume, 'Bound');
    // Binding is in progress: the volume is written before the claim.
    if (bound === '') return this.#lookAt(`${ref.namespace}/${ref.name}`);
    // The claim is bound to another volume.
    if (volume.metadata.annotations?.[PROVISIONED_BY] !== undefined) return this.#release(volume);
    return this.#free(volume);
  }

  /** Reads the claim live before it counts as gone, because its volume may then be deleted. */
  async #claimOf({ namespace = '', name = '', uid }: ObjectReference): Promise<PersistentVolumeClaim | undefined> {
    const seen = this.#context.informers.of(PERSISTENT_VOLUME_CLAIMS).get(namespace, name);
    if (seen?.metadata.uid === uid) return seen;
    const live = await orNull(this.#context.client.resource(PERSISTENT_VOLUME_CLAIMS).get(namespace, name));
    return live !== null && live.metadata.uid === uid ? live : undefined;
  }

  async #release(volume: PersistentVolume): Promise<void> {
    const { name = '', uid = '', annotations = {} } = volume.metadata;
    if (volume.status.phase === 'Failed') return;
    await this.#setPhase(volume, 'Released');
    switch (volume.spec.persistentVolumeReclaimPolicy) {
      case 'Delete': {
        const provisioner = annotations[PROVISIONED_BY];
        // Other provisioners delete their volumes themselves.
        if (provisioner !== undefined && !isOurs(provisioner)) return;
        if (provisioner === undefined) {
          const what = 'no deleter: the volume was not made by a provisioner';
          this.#events.event(volume, 'Warning', 'VolumeFailedDelete', what);
          return this.#setPhase(volume, 'Failed', what);
        }
        await orNull(this.#context.client.resource(PERSISTENT_VOLUMES).delete('', name, { preconditions: { uid } }));
        return;
      }
      case 'Recycle':
        this.#events.event(volume, 'Normal', 'VolumeRecycled', 'Volume recycled');
        return this.#free(volume);
      default:
    }
  }

  /** Makes the volume available again: to any claim, or only to the one for which it was reserved by hand. */
  async #free(volume: PersistentVolume): Promise<void> {
    const changed = structuredClone(volume);
    if (changed.metadata.annotations?.[BOUND_BY] !== undefined) {
      delete changed.metadata.annotations[BOUND_BY];
      delete changed.spec.claimRef;
    } else if (changed.spec.claimRef !== undefined) {
      delete changed.spec.claimRef.uid;
      delete changed.spec.claimRef.resourceVersion;
    }
    const freed = await this.#context.client.resource(PERSISTENT_VOLUMES).update('', changed);
    await this.#setPhase(freed, 'Available');
  }

  async #setPhase(volume: PersistentVolume, phase: string, message?: string): Promise<void> {
    const { message: _, ...rest } = volume.status;
    const status = { ...rest, phase, ...(message === undefined ? {} : { message }) };
    await writeStatus(this.#context.client.resource(PERSISTENT_VOLUMES), volume, status);
  }
}
