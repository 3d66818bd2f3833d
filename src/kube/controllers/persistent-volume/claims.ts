import { given } from '../../../base/util/objects/given.js';
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../../api/api-types.js';
import { DEFAULT_STORAGE_CLASS, defaultAmong } from '../../api/default-class.js';
import { OWN_PROVISIONER } from '../../api/own-nodes.js';
import { compareQuantities, parseQuantity } from '../../api/quantity.js';
import type { ControllerContext, EventRecorder } from '../../kit/index.js';
import {
  ApiStatusError,
  isAlreadyExists,
  NODES,
  orNull,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  STORAGE_CLASSES,
} from '../../kit/index.js';
import { isOwnVolume } from '../../kit/own-volumes.js';
import {
  BOUND_BY,
  bestMatch,
  boundTo,
  capacityOf,
  classOf,
  isFor,
  lacksStorageClass,
  mismatchReason,
  NO_PROVISIONER,
  requestOf,
  SELECTED_NODE,
  sizeOf,
} from '../../kit/volume-match.js';
import { patchSeen } from '../seen-objects.js';
import { updateStatus } from '../write-status.js';
import type { Links } from './links.js';
import { BIND_COMPLETED } from './links.js';
import { placeFor, unsupportedBy, volumeFor } from './provision.js';

const PROVISIONER = 'volume.kubernetes.io/storage-provisioner';
/** Size of the file system of a volume whose disk has grown, written by the resizer. */
const PRE_RESIZE = 'volume.alpha.kubernetes.io/pre-resize-capacity';

/** Binds claims to volumes. A crash may follow any step: the next sync continues from there. */
export class ClaimBinder {
  readonly #context: ControllerContext;
  readonly #events: EventRecorder;
  readonly #links: Links;

  constructor(context: ControllerContext, events: EventRecorder, links: Links) {
    this.#context = context;
    this.#events = events;
    this.#links = links;
  }

  async sync(namespace: string, name: string): Promise<void> {
    const claim = this.#context.informers.of(PERSISTENT_VOLUME_CLAIMS).get(namespace, name);
    if (claim === undefined) return;
    if (claim.metadata.annotations?.[BIND_COMPLETED] !== undefined) return this.#syncBound(claim);
    if (claim.metadata.deletionTimestamp !== undefined) return;
    const wanted = claim.spec.volumeName || undefined;
    if (wanted === undefined) return this.#syncUnbound(claim);
    const volume = this.#volume(wanted);
    if (volume === undefined) return this.#pend(claim);
    if (this.#isTaken(volume, claim)) {
      this.#recordEvent(claim, 'FailedBinding', `volume "${wanted}" already bound to a different claim.`);
      return this.#pend(claim);
    }
    // If both name each other, as after a restore, their binding is not questioned.
    const wrong = volume.spec.claimRef ? undefined : mismatchReason(volume, claim);
    if (wrong !== undefined) {
      this.#recordEvent(claim, 'VolumeMismatch', `Cannot bind to requested volume "${wanted}": ${wrong}`);
      return this.#pend(claim);
    }
    return this.#bind(claim, volume);
  }

  /** Whether the volume belongs to another claim. */
  #isTaken(volume: PersistentVolume, claim: PersistentVolumeClaim): boolean {
    if (volume.spec.claimRef) return !isFor(volume, claim);
    const holder = this.#links.holderOf(volume);
    return holder !== undefined && holder.metadata.uid !== claim.metadata.uid;
  }

  #volume(name: string): PersistentVolume | undefined {
    return this.#context.informers.of(PERSISTENT_VOLUMES).get('', name);
  }

  #recordEvent(
    claim: PersistentVolumeClaim,
    reason: string,
    message: string,
    type: 'Normal' | 'Warning' = 'Warning',
  ): void {
    this.#events.event(claim, type, reason, message);
  }

  async #pend(claim: PersistentVolumeClaim): Promise<void> {
    await this.#setStatus(claim, { ...claim.status, phase: 'Pending' });
  }

  #setStatus(claim: PersistentVolumeClaim, status: PersistentVolumeClaim['status']): Promise<PersistentVolumeClaim> {
    return updateStatus(this.#context.client.resource(PERSISTENT_VOLUME_CLAIMS), claim, status);
  }

  async #syncUnbound(claim: PersistentVolumeClaim): Promise<void> {
    const { informers } = this.#context;
    const className = classOf(claim);
    const storageClass = className === '' ? undefined : informers.of(STORAGE_CLASSES).get('', className);
    const volumes = informers
      .of(PERSISTENT_VOLUMES)
      .list()
      .filter((volume) => this.#links.holderOf(volume) === undefined);
    const isLater = storageClass?.volumeBindingMode === 'WaitForFirstConsumer';
    // The scheduler chooses for a claim that waits for its first consumer, and reserves the volume.
    const match = await this.#reserveBest(claim, isLater ? volumes.filter((volume) => isFor(volume, claim)) : volumes);
    if (match !== undefined) return this.#bind(claim, match);
    if (lacksStorageClass(claim) && (await this.#assignDefaultClass(claim))) return;
    if (isLater && claim.metadata.annotations?.[SELECTED_NODE] === undefined) {
      const what = 'waiting for first consumer to be created before binding';
      this.#recordEvent(claim, 'WaitForFirstConsumer', what, 'Normal');
    } else if (className === '') {
      const what = 'no persistent volumes available for this claim and no storage class is set';
      this.#recordEvent(claim, 'FailedBinding', what, 'Normal');
    } else if (storageClass === undefined) {
      this.#recordEvent(claim, 'ProvisioningFailed', `storageclass.storage.k8s.io "${className}" not found`);
    } else return this.#provision(claim, storageClass);
    return this.#pend(claim);
  }

  /** Reserves the best match for the claim. If the server rejects that, and the volume is just any, the next best does. */
  async #reserveBest(claim: PersistentVolumeClaim, volumes: PersistentVolume[]): Promise<PersistentVolume | undefined> {
    const best = bestMatch(claim, volumes);
    if (best === undefined || isFor(best, claim)) return best;
    try {
      return await this.#context.client.resource(PERSISTENT_VOLUMES).update('', boundTo(best, claim));
    } catch (err) {
      // After any other error the volume may be reserved for the claim, by this write or by an earlier one.
      const isRejected = err instanceof ApiStatusError && [400, 403, 422].includes(err.code);
      const others = volumes.filter((volume) => volume !== best);
      const next = isRejected ? await this.#reserveBest(claim, others) : undefined;
      if (next === undefined) throw err;
      return next;
    }
  }

  /** Sets the default class if there was none when the claim was created. The update triggers another sync. */
  async #assignDefaultClass(claim: PersistentVolumeClaim): Promise<boolean> {
    const { client, informers } = this.#context;
    const marked = defaultAmong(informers.of(STORAGE_CLASSES).list(), DEFAULT_STORAGE_CLASS);
    if (marked === undefined) return false;
    const spec = { ...claim.spec, storageClassName: marked.metadata.name };
    await client.resource(PERSISTENT_VOLUME_CLAIMS).update(claim.metadata.namespace ?? '', { ...claim, spec });
    return true;
  }

  async #provision(claim: PersistentVolumeClaim, storageClass: StorageClass): Promise<void> {
    const { client, informers } = this.#context;
    const { provisioner } = storageClass;
    if (provisioner === NO_PROVISIONER) return this.#pend(claim);
    const { namespace = '', name = '' } = claim.metadata;
    if (claim.metadata.annotations?.[PROVISIONER] !== provisioner) {
      // The update triggers another sync.
      const annotations = {
        [PROVISIONER]: provisioner,
        'volume.beta.kubernetes.io/storage-provisioner': provisioner,
      };
      await patchSeen(client.resource(PERSISTENT_VOLUME_CLAIMS), claim, 'merge', { metadata: { annotations } });
      return;
    }
    const place = placeFor(claim, provisioner, informers.of(NODES).list());
    if (place === undefined && provisioner !== OWN_PROVISIONER) {
      const what =
        `Waiting for a volume to be created either by the external provisioner '${provisioner}' or manually by the ` +
        'system administrator. If volume creation is delayed, please verify that the provisioner is running and ' +
        'correctly registered.';
      this.#recordEvent(claim, 'ExternalProvisioning', what, 'Normal');
      return this.#pend(claim);
    }
    const refusal = place
      ? unsupportedBy(claim)
      : `${provisioner} provisions volumes only for simulated and process nodes: use a class of another provisioner`;
    if (place === undefined || refusal !== undefined) {
      this.#recordEvent(claim, 'ProvisioningFailed', refusal ?? '');
      return this.#pend(claim);
    }
    // Our copy may lag. If the claim was bound and its volume is gone, a new empty volume would hide the loss of data.
    const live = await orNull(client.resource(PERSISTENT_VOLUME_CLAIMS).get(namespace, name));
    if (live?.metadata.resourceVersion !== claim.metadata.resourceVersion) return;
    const wanted = volumeFor(claim, storageClass, place);
    try {
      const made = await client.resource(PERSISTENT_VOLUMES).create('', wanted);
      const what = `Successfully provisioned volume ${made.metadata.name}`;
      this.#recordEvent(claim, 'ProvisioningSucceeded', what, 'Normal');
      await this.#bind(claim, made);
    } catch (err) {
      // An earlier attempt created it; the watch triggers another sync.
      if (!isAlreadyExists(err)) throw err;
    }
  }

  /** Writes the volume, its status, the claim, and its status, in this order. */
  async #bind(claim: PersistentVolumeClaim, found: PersistentVolume): Promise<void> {
    const { client } = this.#context;
    const volumes = client.resource(PERSISTENT_VOLUMES);
    const claims = client.resource(PERSISTENT_VOLUME_CLAIMS);
    const { namespace = '', uid } = claim.metadata;
    const volume = found.spec.claimRef?.uid === uid ? found : await volumes.update('', boundTo(found, claim));
    await updateStatus(volumes, volume, { ...volume.status, phase: 'Bound' });
    let bound = claim;
    const name = volume.metadata.name ?? '';
    if (claim.spec.volumeName !== name || claim.metadata.annotations?.[BIND_COMPLETED] === undefined) {
      const changed = structuredClone(claim);
      const annotations: Record<string, string> = { ...changed.metadata.annotations, [BIND_COMPLETED]: 'yes' };
      if (claim.spec.volumeName !== name) annotations[BOUND_BY] = 'yes';
      changed.metadata.annotations = annotations;
      changed.spec.volumeName = name;
      bound = await claims.update(namespace, changed);
    }
    await this.#setStatus(bound, boundStatus(bound, volume));
  }

  async #syncBound(claim: PersistentVolumeClaim): Promise<void> {
    const name = claim.spec.volumeName ?? '';
    if (name === '') {
      return this.#lose(claim, 'Bound claim has lost reference to PersistentVolume. Data on the volume is lost!');
    }
    // Updates of claims and volumes arrive in any order: read the volume live before it counts as lost.
    const volume =
      this.#volume(name) ?? (await orNull(this.#context.client.resource(PERSISTENT_VOLUMES).get('', name)));
    if (volume === null) {
      return this.#lose(claim, 'Bound claim has lost its PersistentVolume. Data on the volume is lost!');
    }
    if (this.#isTaken(volume, claim)) {
      const what = 'Two claims are bound to the same volume, this one is bound incorrectly';
      return this.#lose(claim, what, 'ClaimMisbound');
    }
    await this.#bind(claim, await this.#grown(claim, volume));
  }

  /** Enlarges a volume of our own at once if the claim requests more: a directory has no fixed size. */
  async #grown(claim: PersistentVolumeClaim, volume: PersistentVolume): Promise<PersistentVolume> {
    if (!isOwnVolume(volume) || compareQuantities(requestOf(claim), capacityOf(volume)) <= 0) return volume;
    const storageClass = this.#context.informers.of(STORAGE_CLASSES).get('', classOf(claim));
    if (storageClass?.allowVolumeExpansion !== true) return volume;
    const spec = { capacity: { storage: sizeOf(claim) } };
    return (await patchSeen(this.#context.client.resource(PERSISTENT_VOLUMES), volume, 'merge', { spec })) ?? volume;
  }

  async #lose(claim: PersistentVolumeClaim, message: string, reason = 'ClaimLost'): Promise<void> {
    if (claim.status.phase !== 'Lost') this.#recordEvent(claim, reason, message);
    const { capacity: _, accessModes: __, currentVolumeAttributesClassName: ___, ...rest } = claim.status;
    await this.#setStatus(claim, { ...rest, phase: 'Lost' });
  }
}

/**
 * Returns the status of a bound claim. Its capacity and attributes class are copied from the volume only once: later
 * the resizer and the kubelet write them, and the kubelet sees its work in the difference between claim and volume.
 */
function boundStatus({ status }: PersistentVolumeClaim, volume: PersistentVolume): PersistentVolumeClaim['status'] {
  const { accessModes, capacity, volumeAttributesClassName } = volume.spec;
  const isCopied = status.phase !== 'Bound' || isOwnVolume(volume);
  return {
    ...status,
    phase: 'Bound',
    ...given({ accessModes }),
    ...(isCopied && given({ capacity: sizeBeforeResize(volume) ?? capacity })),
    ...(status.phase === 'Pending' && given({ currentVolumeAttributesClassName: volumeAttributesClassName })),
  };
}

function sizeBeforeResize({ metadata }: PersistentVolume): Record<string, string> | undefined {
  const storage = metadata.annotations?.[PRE_RESIZE];
  if (storage === undefined) return undefined;
  try {
    parseQuantity(storage);
    return { storage };
  } catch {
    // Nothing validates the annotation, and the volume's own capacity is the next best.
    return undefined;
  }
}
