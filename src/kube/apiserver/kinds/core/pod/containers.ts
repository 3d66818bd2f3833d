/** The containers of all three lists of a pod, in the order in which Kubernetes visits them. */
import type { Container, PodSpec } from '../../../../api/api-types.js';
import type { Field } from '../../field.js';

const LISTS = ['initContainers', 'containers', 'ephemeralContainers'] as const;

export function containersOf({ initContainers = [], containers = [], ephemeralContainers = [] }: PodSpec): Container[] {
  return [...initContainers, ...(containers ?? []), ...ephemeralContainers];
}

export function containerFields(spec: Field<PodSpec>): Field<Container>[] {
  return LISTS.flatMap((list) => spec.at(list).items());
}
