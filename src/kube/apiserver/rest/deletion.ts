/** Deletion of one object: removed at once, or marked until its grace period and finalizers are done. */

import { secondsToMs } from '../../api/encoding/whole-json.js';
import type { FieldError } from '../../api/field-error.js';
import { invalid, invalidObject, notSupported } from '../../api/field-error.js';
import { FOREGROUND_FINALIZER, ORPHAN_FINALIZER } from '../../api/metadata-validation.js';
import type { KubeObject } from '../../api/object.js';
import { timeText } from '../../api/time-text.js';
import type { Kind, Propagation } from '../kinds/kind.js';
import type { DeleteOptions } from './resource.js';

/** `remove`: delete it now. `change`: write the marked object. `pending`: nothing to write. */
export type DeletionStep = 'remove' | 'change' | 'pending';

const POLICIES: readonly Propagation[] = ['Background', 'Foreground', 'Orphan'];

/** @throws ApiError 422 */
export function checkDeleteOptions(options: DeleteOptions): void {
  const { propagationPolicy, orphanDependents } = options;
  const errors: FieldError[] = [];
  if (orphanDependents !== undefined && propagationPolicy !== undefined) {
    const why = 'orphanDependents and deletionPropagation cannot be both set';
    errors.push(invalid('propagationPolicy', propagationPolicy, why));
  }
  if (propagationPolicy !== undefined && !POLICIES.includes(propagationPolicy)) {
    errors.push(notSupported('propagationPolicy', propagationPolicy, [...POLICIES, 'nil']));
  }
  if (errors.length > 0) throw invalidObject('meta.k8s.io', 'DeleteOptions', '', errors);
}

export function isNamespace(kind: Kind): boolean {
  return kind.group === '' && kind.plural === 'namespaces';
}

/** Whether finalizers still block the removal. Namespaces have more in spec.finalizers. */
function hasFinalizers(kind: Kind, object: KubeObject): boolean {
  if ((object.metadata.finalizers?.length ?? 0) > 0) return true;
  return isNamespace(kind) && (object.spec?.finalizers?.length ?? 0) > 0;
}

/** Whether the object is being deleted and nothing blocks its removal any more. */
export function isDeletionComplete(kind: Kind, object: KubeObject): boolean {
  const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = object.metadata;
  return deletionTimestamp !== undefined && deletionGracePeriodSeconds === 0 && !hasFinalizers(kind, object);
}

/**
 * Marks an object for deletion if it cannot be removed at once.
 * @param object changed in place
 * @param now ms since the epoch
 */
export function stepDeletion(kind: Kind, object: KubeObject, options: DeleteOptions, now: number): DeletionStep {
  const { metadata } = object;
  if (metadata.deletionTimestamp !== undefined) return stepAgain(kind, object, options, now);
  const { deletionFinalizer: last } = kind;
  if (last !== undefined) {
    // Such a kind takes no options, and keeps its generation.
    if (!metadata.finalizers?.includes(last)) metadata.finalizers = [...(metadata.finalizers ?? []), last];
    metadata.deletionTimestamp = timeText(now);
    kind.prepareForDeletion?.(object, now);
    return 'change';
  }
  setFinalizers(kind, object, options);
  const grace = kind.graceSeconds?.(object, options.gracePeriodSeconds) ?? 0;
  const isOver = grace <= 0 && !hasFinalizers(kind, object);
  // A kind with a grace period answers with the marked object, even if that period is zero.
  if (isOver && kind.graceSeconds === undefined) return 'remove';
  metadata.deletionTimestamp = timeText(now + secondsToMs(notNegative(grace)));
  // Namespaces and definitions wait for their content, not for a period.
  if (!isNamespace(kind) && last === undefined) metadata.deletionGracePeriodSeconds = notNegative(grace);
  if (metadata.generation !== undefined && metadata.generation > 0) metadata.generation++;
  if (isNamespace(kind)) object.status = { ...object.status, phase: 'Terminating' };
  return isOver ? 'remove' : 'change';
}

/** Whether the object's grace period is running, and the deletion does not shorten it. Such a deletion does nothing. */
export function isGracePending({ metadata }: KubeObject, { gracePeriodSeconds: asked }: DeleteOptions): boolean {
  const granted = metadata.deletionGracePeriodSeconds ?? 0;
  return granted > 0 && (asked === undefined || asked >= granted);
}

/** Handles a repeated delete, which may shorten the grace period or choose another propagation policy. */
function stepAgain(kind: Kind, object: KubeObject, options: DeleteOptions, now: number): DeletionStep {
  if (isGracePending(object, options)) return 'pending';
  const { metadata } = object;
  if (!isNamespace(kind) && kind.deletionFinalizer === undefined) setFinalizers(kind, object, options);
  const granted = metadata.deletionGracePeriodSeconds ?? 0;
  const asked = options.gracePeriodSeconds;
  if (granted === 0 || asked === undefined) return isDeletionComplete(kind, object) ? 'remove' : 'change';
  const started = Date.parse(metadata.deletionTimestamp!) - secondsToMs(granted);
  metadata.deletionGracePeriodSeconds = notNegative(asked);
  metadata.deletionTimestamp = timeText(Number.isNaN(started) ? now : started + secondsToMs(notNegative(asked)));
  return isDeletionComplete(kind, object) ? 'remove' : 'change';
}

/** Math.max would refuse a bigint. */
function notNegative(seconds: number): number {
  return Number(seconds) < 0 ? 0 : seconds;
}

function policyOf(kind: Kind, object: KubeObject, options: DeleteOptions): Propagation {
  if (options.propagationPolicy !== undefined) return options.propagationPolicy;
  if (options.orphanDependents !== undefined) return options.orphanDependents ? 'Orphan' : 'Background';
  // An earlier delete or the client may have set the policy as a finalizer.
  const finalizers = object.metadata.finalizers ?? [];
  if (finalizers.includes(ORPHAN_FINALIZER)) return 'Orphan';
  if (finalizers.includes(FOREGROUND_FINALIZER)) return 'Foreground';
  return kind.defaultPropagation ?? 'Background';
}

function setFinalizers(kind: Kind, object: KubeObject, options: DeleteOptions): void {
  if (kind.garbageCollected === false) return;
  const policy = policyOf(kind, object, options);
  const before = object.metadata.finalizers ?? [];
  const wanted = { Orphan: ORPHAN_FINALIZER, Foreground: FOREGROUND_FINALIZER, Background: undefined }[policy];
  const finalizers = before.filter((f) => f === wanted || (f !== ORPHAN_FINALIZER && f !== FOREGROUND_FINALIZER));
  if (wanted !== undefined && !finalizers.includes(wanted)) finalizers.push(wanted);
  if (finalizers.length > 0) object.metadata.finalizers = finalizers;
  else delete object.metadata.finalizers;
}
