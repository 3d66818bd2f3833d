/** Validation of pod updates, which may change very little. */
import type { EphemeralContainer, PodSpec, Toleration } from '../../../../api/api-types.js';
import { copyJson, equalJson } from '../../../../api/json-value.js';
import { changedFields } from '../../changed-fields.js';
import type { Field } from '../../field.js';

const ONLY =
  'pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)';

export function validatePodUpdate(spec: Field<PodSpec>, then: PodSpec): void {
  const now = spec.value;
  const { errorCount } = spec;
  for (const field of ['containers', 'initContainers'] as const) {
    if ((now[field]?.length ?? 0) === (then[field]?.length ?? 0)) continue;
    return spec.at(field).forbidden('pod updates may not add or remove containers');
  }
  validateDeadline(spec.at('activeDeadlineSeconds'), then.activeDeadlineSeconds);
  const gates = new Set(then.schedulingGates?.map((gate) => gate.name));
  for (const gate of spec.at('schedulingGates').items()) {
    const { name } = gate.value;
    if (gates.has(name)) continue;
    gate.at('name').forbidden(`only deletion is allowed, but found new scheduling gate '${name}'`);
  }
  if (then.tolerations?.some((t) => !now.tolerations?.some((n) => sameToleration(n, t)))) {
    spec.at('tolerations').forbidden('existing toleration can not be modified except its tolerationSeconds');
  }
  if (spec.errorCount > errorCount) return;
  const changed = changedFields('spec', then, withoutMutable(now, then));
  if (changed !== '') spec.forbidden(`${ONLY}${changed}`);
}

/** New spec with all allowed changes reverted. */
function withoutMutable(now: PodSpec, then: PodSpec): PodSpec {
  const spec = copyJson(now);
  for (const field of ['containers', 'initContainers'] as const) {
    spec[field]?.forEach((container, i) => {
      putBack(container, then[field]![i]!, 'image');
    });
  }
  putBack(spec, then, 'activeDeadlineSeconds', 'tolerations', 'schedulingGates');
  if (then.terminationGracePeriodSeconds! < 0 && spec.terminationGracePeriodSeconds === 1) {
    putBack(spec, then, 'terminationGracePeriodSeconds');
  }
  // While a pod has scheduling gates, its placement may still be narrowed.
  if (then.schedulingGates?.length) putBack(spec, then, 'nodeSelector', 'affinity');
  return spec;
}

function putBack<T extends object>(now: T, then: T, ...fields: (keyof T)[]): void {
  for (const field of fields) {
    if (then[field] === undefined) delete now[field];
    else now[field] = then[field];
  }
}

function sameToleration(a: Toleration, b: Toleration): boolean {
  return equalJson({ ...a, tolerationSeconds: undefined }, { ...b, tolerationSeconds: undefined });
}

function validateDeadline(now: Field<number | undefined>, then: number | undefined): void {
  if (then === undefined) return;
  if (now.value === undefined) now.invalid('must not update from a positive integer to nil value');
  else if (now.value > then) now.invalid('must be less than or equal to previous value');
}

/** Validates pods/ephemeralcontainers: existing ones and the rest of the pod are immutable. */
export function validateEphemeralContainersUpdate(
  containers: Field<EphemeralContainer[] | undefined>,
  then: readonly EphemeralContainer[] = [],
): void {
  for (const container of then) {
    const next = containers.value?.find((c) => c.name === container.name);
    const refuse = (what: string) =>
      containers.forbidden(`existing ephemeral containers "${container.name}" may not be ${what}`);
    if (next === undefined) refuse('removed');
    else if (!equalJson(next, container)) refuse('changed');
  }
}
