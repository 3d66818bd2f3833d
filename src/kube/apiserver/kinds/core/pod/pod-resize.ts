/** Validation of pods/resize: changes of requests and limits of running containers. */
import type { Container, PodSpec } from '../../../../api/api-types.js';
import { equalJson } from '../../../../api/json-value.js';
import type { Field } from '../../field.js';
import { nanosOf } from '../../quantities.js';
import { qosClassOf } from './qos-class.js';

const FIELDS = ['containers', 'initContainers'] as const;
const RESIZABLE = ['cpu', 'memory'];

export function validatePodResize(spec: Field<PodSpec>, then: PodSpec): void {
  const resized = FIELDS.find((field) => (spec.value[field]?.length ?? 0) !== (then[field]?.length ?? 0));
  if (resized !== undefined) return spec.at(resized).forbidden('containers may not be added or removed on resize');
  for (const field of FIELDS) {
    for (const [i, container] of spec.at(field).items().entries()) {
      const before = then[field]![i]!;
      if (equalJson(container.value, before)) continue;
      if (field === 'initContainers' && container.value.restartPolicy !== 'Always') {
        spec.forbidden('resources for non-sidecar init containers are immutable');
      } else validateContainer(container, before, spec);
    }
  }
  const qos = qosClassOf(then);
  if (qosClassOf(spec.value) !== qos) {
    spec.invalid('Pod QOS Class may not change as a result of resizing', qos);
  }
}

function validateContainer(container: Field<Container>, then: Container, spec: Field): void {
  const resources = container.at('resources');
  const { requests, limits, ...others } = resources.value;
  const before = then.resources;
  for (const [part, amounts = {}] of [
    ['requests', requests],
    ['limits', limits],
  ] as const) {
    if (RESIZABLE.some((name) => before[part]?.[name] !== undefined && amounts[name] === undefined)) {
      resources.at(part).forbidden(`resource ${part} cannot be removed`);
    }
  }
  const rest = { ...others, requests: withoutResizable(requests), limits: withoutResizable(limits) };
  const was = { ...before, requests: withoutResizable(before.requests), limits: withoutResizable(before.limits) };
  if (!equalJson({ ...container.value, resources: rest }, { ...then, resources: was })) {
    spec.forbidden('only cpu and memory resources are mutable');
  }
  const restarts = then.resizePolicy?.some(
    (policy) => policy.resourceName === 'memory' && policy.restartPolicy === 'RestartContainer',
  );
  if (!restarts && limits?.memory !== undefined && nanosOf(limits.memory) < nanosOf(before.limits?.memory)) {
    const why = 'memory limits cannot be decreased unless resizePolicy is RestartContainer';
    resources.at('limits').entry('memory').forbidden(why);
  }
}

function withoutResizable(amounts: Readonly<Record<string, string>> = {}): Record<string, string> {
  return Object.fromEntries(Object.entries(amounts).filter(([name]) => !RESIZABLE.includes(name)));
}
