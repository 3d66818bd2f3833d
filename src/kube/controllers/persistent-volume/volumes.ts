import type { ObjectReference, PersistentVolume, PersistentVolumeClaim } from '../../api/api-types.js';
import type { ControllerContext, EventRecorder } from '../../kit/index.js';
import { keyOf, orNull, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES } from '../../kit/index.js';
import { isOwnVolume, PROVISIONED_BY } from '../../kit/own-volumes.js';
import { BOUND_BY, isReleased } from '../../kit/volume-match.js';
import { deleteSeen } from '../seen-objects.js';
import { updateStatus } from '../write-status.js';
import type { Links } from './links.js';

const MIGRATED_TO = 'pv.kubernetes.io/migrated-to';

/** Updates the phase of volumes, and reclaims them when their claim is gone. */
export class VolumeReclaimer {
  readonly #context: ControllerContext;
  readonly #events: EventRecorder;
  readonly #links: Links;
  readonly #lookAt: (claim: string) => void;

  /** @param lookAt queues a claim for binding, by `namespace/name` */
  constructor(context: ControllerContext, events: EventRecorder, links: Links, lookAt: (claim: string) => void) {
    this.#context = context;
    this.#events = events;
    this.#links = links;
    this.#lookAt = lookAt;
  }

  async sync(name: string): Promise<void> {
    const volume = this.#context.informers.of(PERSISTENT_VOLUMES).get('', name);
    if (volume === undefined) return;
    const holder = this.#links.holderOf(volume);
    if (holder !== undefined) return this.#lookAt(keyOf(holder));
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
    const isProvisioned = volume.metadata.annotations?.[PROVISIONED_BY] !== undefined;
    const isSpare = isProvisioned && volume.spec.persistentVolumeReclaimPolicy === 'Delete';
    return isSpare ? this.#release(volume) : this.#free(volume);
  }

  /** Reads the claim live before it counts as gone, because its volume may then be deleted. */
  async #claimOf({ namespace = '', name = '', uid }: ObjectReference): Promise<PersistentVolumeClaim | undefined> {
    const seen = this.#context.informers.of(PERSISTENT_VOLUME_CLAIMS).get(namespace, name);
    if (seen?.metadata.uid === uid) return seen;
    const live = await orNull(this.#context.client.resource(PERSISTENT_VOLUME_CLAIMS).get(namespace, name));
    return live !== null && live.metadata.uid === uid ? live : undefined;
  }

  async #release(volume: PersistentVolume): Promise<void> {
    const { annotations = {}, deletionTimestamp } = volume.metadata;
    const { persistentVolumeReclaimPolicy: policy, csi } = volume.spec;
    // The next sync goes on, with the volume as it was written.
    if (!isReleased(volume)) return this.#setPhase(volume, 'Released');
    if (deletionTimestamp !== undefined || annotations[MIGRATED_TO] !== undefined) return;
    if (policy === 'Recycle') {
      // Freeing the volume would give its files to the next claim.
      const what = 'Keel does not erase volumes: remove its files, then its claimRef';
      return this.#fail(volume, 'VolumeFailedRecycle', what);
    }
    if (policy !== 'Delete') return;
    if (isOwnVolume(volume)) {
      // The policy may have been changed to Retain just now.
      await deleteSeen(this.#context.client.resource(PERSISTENT_VOLUMES), volume, { ifUnchanged: true });
    } else if (annotations[PROVISIONED_BY] === undefined && !csi) {
      // Other provisioners and CSI drivers delete their volumes themselves, but nobody deletes this one.
      await this.#fail(volume, 'VolumeFailedDelete', 'no deleter: the volume was not made by a provisioner');
    }
  }

  async #fail(volume: PersistentVolume, reason: string, message: string): Promise<void> {
    if (volume.status.phase === 'Failed') return;
    await this.#setPhase(volume, 'Failed', message);
    this.#events.event(volume, 'Warning', reason, message);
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
    await updateStatus(this.#context.client.resource(PERSISTENT_VOLUMES), volume, status);
  }
}
