import type { PersistentVolumeClaim, Pod, StatefulSet } from '../../api/api-types.js';
import type { ControllerContext, Draft, EventRecorder, ResourceClient } from '../../kit/index.js';
import {
  ApiStatusError,
  isAlreadyExists,
  isNamespaceTerminating,
  orNull,
  PERSISTENT_VOLUME_CLAIMS,
  PODS,
  STATEFUL_SETS,
} from '../../kit/index.js';
import { tryAll } from '../failures.js';
import { isTerminating, podPhase } from '../pods.js';
import { deleteSeen } from '../seen-objects.js';
import { claimOwners, claimsOf, hasIdentity, ordinalOf, withIdentity } from './identity.js';

/** Whether the claim is being deleted, or will be collected because it belongs to an earlier pod of this name. */
function isGoing(claim: PersistentVolumeClaim, { metadata }: Draft<Pod>): boolean {
  const owner = claim.metadata.ownerReferences?.find(({ kind, name }) => kind === 'Pod' && name === metadata.name);
  return isTerminating(claim) || (owner !== undefined && owner.uid !== metadata.uid);
}

/** Creates, repairs and deletes numbered pods and their claims, and reports this in Events. */
export class NumberedPods {
  readonly #pods: ResourceClient<Pod>;
  readonly #claims: ResourceClient<PersistentVolumeClaim>;
  readonly #context: ControllerContext;
  readonly #recorder: EventRecorder;

  constructor(context: ControllerContext, recorder: EventRecorder) {
    this.#context = context;
    this.#recorder = recorder;
    this.#pods = context.client.resource(PODS);
    this.#claims = context.client.resource(PERSISTENT_VOLUME_CLAIMS);
  }

  /** Creates the claims before the pod, which needs them to start. */
  async create(set: StatefulSet, pod: Draft<Pod>): Promise<void> {
    const { namespace = '', name = '' } = pod.metadata;
    try {
      await this.#createClaims(set, pod);
      await this.#pods.create(namespace, pod);
    } catch (err) {
      // The pod exists, though the informer does not show it yet, or the namespace is being deleted.
      if (isAlreadyExists(err) || isNamespaceTerminating(err)) return;
      this.#failed(set, 'FailedCreate', `create Pod ${name} in StatefulSet ${set.metadata.name} failed error`, err);
      throw err;
    }
    this.#recordEvent(set, 'SuccessfulCreate', `create Pod ${name} in StatefulSet ${set.metadata.name} successful`);
  }

  async delete(set: StatefulSet, pod: Pod): Promise<void> {
    const { name = '' } = pod.metadata;
    try {
      if (!(await deleteSeen(this.#pods, pod))) return;
    } catch (err) {
      this.#failed(set, 'FailedDelete', `delete Pod ${name} in StatefulSet ${set.metadata.name} failed error`, err);
      throw err;
    }
    this.#recordEvent(set, 'SuccessfulDelete', `delete Pod ${name} in StatefulSet ${set.metadata.name} successful`);
  }

  /** Restores missing labels and claims, and sets the owners of claims by the retention policy. */
  async mend(set: StatefulSet, pod: Pod, scaledDown: boolean): Promise<void> {
    const ordinal = ordinalOf(set, pod);
    const repairs = claimsOf(set, ordinal).map((claim) => () => this.#ownClaim(set, claim, pod, scaledDown));
    // A running pod still has its volume, and its claim may be about to be restored by hand.
    if (!scaledDown && podPhase(pod) === 'Pending' && !this.#hasClaims(set, ordinal)) {
      repairs.push(() => this.#createClaims(set, pod));
    }
    if (!scaledDown && !hasIdentity(pod, ordinal)) {
      repairs.push(
        async () => void (await this.#pods.update(pod.metadata.namespace ?? '', withIdentity(set, pod, ordinal))),
      );
    }
    await tryAll(repairs, (repair) => repair());
  }

  event(set: StatefulSet, type: 'Normal' | 'Warning', reason: string, message: string): void {
    this.#recorder.event(set, type, reason, message);
  }

  #claim(claim: Draft<PersistentVolumeClaim>): PersistentVolumeClaim | undefined {
    const { namespace = '', name = '' } = claim.metadata;
    return this.#context.informers.of(PERSISTENT_VOLUME_CLAIMS).get(namespace, name);
  }

  #hasClaims(set: StatefulSet, ordinal: number): boolean {
    return claimsOf(set, ordinal).every((claim) => this.#claim(claim) !== undefined);
  }

  async #createClaims(set: StatefulSet, pod: Draft<Pod>): Promise<void> {
    await tryAll(claimsOf(set, ordinalOf(set, pod)), async (claim) => {
      const { namespace = '', name } = claim.metadata;
      const known = this.#claim(claim);
      // Wait until the old claim is gone: the pod needs a new one of the same name.
      if (known !== undefined && isGoing(known, pod)) throw new Error(`pvc ${name} is being deleted`);
      if (known !== undefined) return;
      const where = `Pod ${pod.metadata.name} in StatefulSet ${set.metadata.name}`;
      const owners = claimOwners(set, claim, undefined, false);
      if (owners !== undefined) claim.metadata.ownerReferences = owners;
      try {
        await this.#claims.create(namespace, claim);
      } catch (err) {
        if (isNamespaceTerminating(err)) return;
        if (isAlreadyExists(err)) {
          // The informer does not show this claim yet. Read it live, as it may be being deleted.
          const there = await orNull(this.#claims.get(namespace, name ?? ''));
          if (there === null || isGoing(there, pod)) throw new Error(`pvc ${name} is being deleted`);
          return;
        }
        this.#failed(set, 'FailedCreate', `create Claim ${name} for ${where} failed error`, err);
        throw err;
      }
      this.#recordEvent(set, 'SuccessfulCreate', `create Claim ${name} ${where} success`);
    });
  }

  async #ownClaim(set: StatefulSet, draft: Draft<PersistentVolumeClaim>, pod: Pod, scaledDown: boolean): Promise<void> {
    const { namespace = '', name = '' } = draft.metadata;
    // After this pod is gone nothing would set the claim's owner, and the claim would stay for ever. So read it live
    // if the informer does not show it yet.
    const claim = this.#claim(draft) ?? (scaledDown ? await orNull(this.#claims.get(namespace, name)) : null);
    if (claim === null) return;
    const ownerReferences = claimOwners(set, claim, pod, scaledDown);
    if (ownerReferences === undefined) return;
    await this.#mustBeCurrent(set);
    await this.#claims.update(namespace, { ...claim, metadata: { ...claim.metadata, ownerReferences } });
  }

  /**
   * A claim is deleted with its owner, so a set that is gone, or whose policy has changed, must not give it one.
   * @throws a conflict if our copy of the set is outdated
   */
  async #mustBeCurrent({ metadata: { namespace = '', name = '', uid, generation } }: StatefulSet): Promise<void> {
    const live = await orNull(this.#context.client.resource(STATEFUL_SETS).get(namespace, name));
    if (live !== null && live.metadata.uid === uid && live.metadata.generation === generation) return;
    throw new ApiStatusError(409, 'Conflict', `StatefulSet ${namespace}/${name} has changed`);
  }

  #recordEvent(set: StatefulSet, reason: string, message: string): void {
    this.#recorder.event(set, 'Normal', reason, message);
  }

  #failed(set: StatefulSet, reason: string, what: string, err: unknown): void {
    this.#recorder.event(set, 'Warning', reason, `${what}: ${(err as Error).message}`);
  }
}
