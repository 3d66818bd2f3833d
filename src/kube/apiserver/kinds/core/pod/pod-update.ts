/** Validation of pod updates, which may change very little. */

import { getOwn } from '../../../../../base/util/objects/own.js';
import type { NodeSelectorTerm, Pod, PodSpec, Toleration } from '../../../../api/api-types.js';
import { copyJson, equalJson, jsonKey } from '../../../../api/json-value.js';
import { changedFields, putBack } from '../../changed-fields.js';
import type { Field } from '../../field.js';
import { MIRROR, validateAnnotationsUpdate } from './pod-annotations.js';
import { HARD, withNodeAffinityOf } from './scheduling-validation.js';

const ONLY =
  'pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)';

export function validatePodUpdate(pod: Field<Pod>, { metadata, spec: then }: Pod): void {
  const spec = pod.at('spec');
  const now = spec.value;
  validateAnnotationsUpdate(pod.at('metadata').at('annotations'), metadata.annotations);
  if (equalJson(now, then)) return;
  for (const field of ['containers', 'initContainers'] as const) {
    if ((now[field]?.length ?? 0) === (then[field]?.length ?? 0)) continue;
    return spec.at(field).forbidden('pod updates may not add or remove containers');
  }
  const deadline = spec.at('activeDeadlineSeconds');
  if (deadline.value! < 0 || deadline.value! >= 2 ** 31) return deadline.inRange(0);
  if (deadline.value! > then.activeDeadlineSeconds!) {
    return deadline.invalid('must be less than or equal to previous value');
  }
  if (deadline.value === undefined && then.activeDeadlineSeconds !== undefined) {
    deadline.invalid('must not update from a positive integer to nil value');
  }
  const tolerations = new Set(now.tolerations?.map(tolerationKey));
  if (then.tolerations?.some((toleration) => !tolerations.has(tolerationKey(toleration)))) {
    spec.at('tolerations').forbidden('existing toleration can not be modified except its tolerationSeconds');
  }
  const gates = new Set(then.schedulingGates?.map((gate) => gate.name));
  for (const [name, gate] of new Map(
    spec
      .at('schedulingGates')
      .items()
      .map((each) => [each.value.name, each]),
  )) {
    if (!gates.has(name))
      gate.at('name').forbidden(`only deletion is allowed, but found new scheduling gate '${name}'`);
  }
  if (gates.size > 0) validateNarrowing(spec, then);
  const changed = changedFields('spec', then, withoutMutable(now, then));
  if (changed !== '') spec.forbidden(`${ONLY}${changed}`);
}

const tolerationKey = (toleration: Toleration) => jsonKey({ ...toleration, tolerationSeconds: undefined });

/** While a pod has scheduling gates, its choice of nodes may still get smaller. */
function validateNarrowing(spec: Field<PodSpec>, then: PodSpec): void {
  const selector = spec.at('nodeSelector');
  if (Object.entries(then.nodeSelector ?? {}).some(([key, value]) => getOwn(selector.value, key) !== value)) {
    selector.invalid('only additions to spec.nodeSelector are allowed (no mutations or deletions)');
  }
  const before = then.affinity?.nodeAffinity?.[HARD]?.nodeSelectorTerms ?? [];
  const terms = spec.at('affinity').at('nodeAffinity').at(HARD).at('nodeSelectorTerms');
  if (before.length === 0) return;
  if (terms.value?.length !== before.length) {
    return terms.invalid('no additions/deletions to non-empty NodeSelectorTerms list are allowed');
  }
  for (const [i, term] of terms.items().entries()) {
    if (!onlyAdds(term.value, before[i]!)) term.invalid('only additions are allowed (no mutations or deletions)');
  }
}

function onlyAdds(now: NodeSelectorTerm, then: NodeSelectorTerm): boolean {
  // An empty term matches no node, so any requirement widens it.
  if (Object.keys(then).length === 0) return equalJson(now, then);
  return (['matchExpressions', 'matchFields'] as const).every((list) =>
    (then[list] ?? []).every((requirement, i) => equalJson(requirement, now[list]?.[i])),
  );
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
  if (!then.schedulingGates?.length) return spec;
  putBack(spec, then, 'nodeSelector');
  return withNodeAffinityOf(spec, then);
}

/** Validates pods/ephemeralcontainers: existing ones are immutable. */
export function validateEphemeralContainersUpdate(pod: Field<Pod>, old: Pod): void {
  if (old.metadata.annotations?.[MIRROR] !== undefined) {
    return pod.as('[]').forbidden('static pods do not support ephemeral containers');
  }
  const containers = pod.at('spec').at('ephemeralContainers');
  const byName = new Map(containers.value?.map((container) => [container.name, container]));
  for (const container of old.spec.ephemeralContainers ?? []) {
    const next = byName.get(container.name);
    if (equalJson(next, container)) continue;
    containers.forbidden(
      `existing ephemeral containers "${container.name}" may not be ${next ? 'changed' : 'removed'}`,
    );
  }
}
