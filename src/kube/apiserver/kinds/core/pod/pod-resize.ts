/** Rules of pods/resize: changes of requests and limits of running containers. */

import { getOwn } from '../../../../../base/util/objects/own.js';
import type { Container, Pod, PodSpec, ResourceRequirements } from '../../../../api/api-types.js';
import { copyJson, equalJson } from '../../../../api/json-value.js';
import { putBack } from '../../changed-fields.js';
import type { Field } from '../../field.js';
import { MIRROR } from './pod-annotations.js';
import { setPodResourceDefaults } from './pod-defaults.js';
import { qosClassOf } from './qos-class.js';

const LISTS = ['containers', 'initContainers'] as const;
const PARTS = ['requests', 'limits'] as const;

/** Reverts all changes of the containers but those of their resources. Other containers are left to be refused. */
export function keepResizeOnly(spec: PodSpec, then: PodSpec): void {
  for (const list of LISTS) {
    const [now = [], before = []] = [spec[list], then[list]];
    if (now.length !== before.length || now.some(({ name }, i) => name !== before[i]!.name)) continue;
    for (const [i, sent] of now.entries()) {
      now[i] = copyJson(before[i]!);
      putBack(now[i], sent, 'resources', 'resizePolicy');
    }
  }
  if (!spec.resources && then.resources) spec.resources = copyJson(then.resources);
  setPodResourceDefaults(spec);
}

function whyNotResizable({ metadata, spec }: Pod): string | undefined {
  if (metadata.annotations?.[MIRROR] !== undefined) return 'static pods cannot be resized';
  return spec.os?.name === 'windows' ? 'windows pods cannot be resized' : undefined;
}

export function validatePodResize(pod: Field<Pod>, old: Pod): void {
  const why = whyNotResizable(old);
  if (why !== undefined) return pod.as('[]').forbidden(why);
  const spec = pod.at('spec');
  const qos = qosClassOf(old.spec);
  if (qosClassOf(spec.value) !== qos) spec.invalid('Pod QOS Class may not change as a result of resizing', qos);
  const running = old.status.containerStatuses?.find(({ state }) => state.running);
  if (running && !running.resources) spec.forbidden('Pod running on node without support for resize');
  const [own, ownBefore = {}] = [spec.at('resources'), old.spec.resources];
  validateNothingRemoved(own, ownBefore, 'pod-level ');
  if (!equalJson(fixedPart({ resources: own.value ?? {} }), fixedPart({ resources: ownBefore }))) {
    spec.forbidden('only cpu and memory resources are mutable at pod-level');
  }
  const { errorCount } = spec;
  for (const list of LISTS) {
    const containers = spec.at(list).items();
    if (containers.length !== (old.spec[list]?.length ?? 0)) {
      spec.at(list).forbidden(`${list} may not be added or removed on resize`);
      continue;
    }
    for (const [i, container] of containers.entries()) {
      if (container.value.name === old.spec[list]![i]!.name) continue;
      container.at('name').forbidden(`${list} may not be renamed or reordered on resize`);
    }
  }
  if (spec.errorCount > errorCount) return;
  for (const list of LISTS) {
    for (const [i, container] of spec.at(list).items().entries()) {
      const before = old.spec[list]![i]!;
      if (equalJson(container.value, before)) continue;
      validateNothingRemoved(container.at('resources'), before.resources);
      const isInit = list === 'initContainers';
      if (!equalJson(fixedPart(container.value), fixedPart(before))) {
        if (isInit) container.forbidden('only cpu and memory resources for init or sidecar containers are mutable');
        else spec.forbidden('only cpu and memory resources are mutable');
      }
      const restarts = container.value.resizePolicy?.some(({ restartPolicy }) => restartPolicy === 'RestartContainer');
      if (isInit && restarts && before.restartPolicy !== 'Always') {
        container.forbidden('non-sidecar init containers with a resize policy of RestartContainer cannot be resized');
      }
    }
  }
}

function validateNothingRemoved(
  resources: Field<ResourceRequirements | undefined>,
  before: ResourceRequirements,
  level = '',
): void {
  for (const part of PARTS) {
    const amounts = resources.at(part);
    if (Object.keys(before[part] ?? {}).every((name) => getOwn(amounts.value, name) !== undefined)) continue;
    amounts.forbidden(`${level}resource ${part} cannot be removed`);
  }
}

function fixedPart({ resources, ...rest }: Pick<Container, 'resources'>) {
  const others = PARTS.map((part) => ({ ...resources[part], cpu: undefined, memory: undefined }));
  return [rest, others, resources.claims ?? []];
}
