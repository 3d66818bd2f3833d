/** Invariants that must hold at every moment, whatever fails. */
import type { KubeObject } from '../../../../src/kube/api/object.js';

/** Addresses that two pods, and addresses or ports that two Services have at once. Each list is of one moment. */
export function doubled(pods: readonly KubeObject[], services: readonly KubeObject[]): string[] {
  const living = pods.filter(({ status }) => status?.phase !== 'Succeeded' && status?.phase !== 'Failed');
  return [
    ...twice('pod address', living, ({ status }) => [status?.podIP]),
    ...twice('cluster address', services, ({ spec }) => (spec.clusterIP === 'None' ? [] : [spec.clusterIP])),
    ...twice('node port', services, ({ spec }) => (spec.ports ?? []).map((one: { nodePort?: number }) => one.nodePort)),
  ];
}

function twice(
  what: string,
  objects: readonly KubeObject[],
  of: (object: KubeObject) => readonly (string | number | undefined)[],
): string[] {
  const had = new Map<string | number, string>();
  const found: string[] = [];
  for (const object of objects) {
    for (const item of of(object)) {
      if (item === undefined || item === '') continue;
      const other = had.get(item);
      if (other !== undefined) found.push(`${what} ${item} of ${other} and of ${object.metadata.name}`);
      had.set(item, object.metadata.name ?? '');
    }
  }
  return found;
}
