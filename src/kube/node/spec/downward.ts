/**
 * Values of fieldRef and resourceFieldRef, for pods that read their own fields. Source: core/v1 ObjectFieldSelector.
 */

import { getOwn } from '../../../base/util/objects/own.js';
import type { Container, Pod, ResourceFieldSelector } from '../../api/api-types.js';
import { parseQuantity } from '../../api/quantity.js';
import type { ControllerContext } from '../../kit/index.js';
import { NODES, orNull } from '../../kit/index.js';

export interface PodAddresses {
  readonly podIp: string;
  readonly hostIp: string;
}

const FIELDS: Readonly<Record<string, (pod: Pod, addresses: PodAddresses) => string | undefined>> = {
  'metadata.name': ({ metadata }) => metadata.name,
  'metadata.namespace': ({ metadata }) => metadata.namespace,
  'metadata.uid': ({ metadata }) => metadata.uid,
  'metadata.labels': ({ metadata }) => lines(metadata.labels),
  'metadata.annotations': ({ metadata }) => lines(metadata.annotations),
  'spec.nodeName': ({ spec }) => spec.nodeName,
  'spec.serviceAccountName': ({ spec }) => spec.serviceAccountName,
  'status.podIP': (_, { podIp }) => podIp,
  'status.podIPs': (_, { podIp }) => podIp,
  'status.hostIP': (_, { hostIp }) => hostIp,
  'status.hostIPs': (_, { hostIp }) => hostIp,
};

/** @throws Error for an unsupported path */
export function fieldValue(pod: Pod, path: string, addresses: PodAddresses): string {
  const [, map, key = ''] = /^metadata\.(labels|annotations)\['(.*)'\]$/.exec(path) ?? [];
  if (map !== undefined) return getOwn(pod.metadata[map as 'labels' | 'annotations'], key) ?? '';
  const read = getOwn(FIELDS, path);
  if (read === undefined) throw new Error(`unsupported fieldPath: ${path}`);
  return read(pod, addresses) ?? '';
}

/** Formats labels or annotations for a file of a downward API volume: `key="value"`, sorted. */
function lines(map: Readonly<Record<string, string>> = {}): string {
  const keys = Object.keys(map).sort();
  return keys.map((key) => `${key}=${JSON.stringify(map[key])}`).join('\n');
}

/**
 * Value of a container's request or limit. Without a limit it is the pod's, or what the node has.
 * @param ref `{ resource: 'limits.cpu', divisor: '1m' }`
 * @param own the container that asks; undefined for a volume, whose `ref` names one
 * @returns whole units of the divisor, rounded up
 * @throws Error if there is no such container
 */
export async function resourceOf(
  { spec }: Pod,
  own: Container | undefined,
  { containerName, resource, divisor = '0' }: ResourceFieldSelector,
  { client, informers }: ControllerContext,
): Promise<string> {
  const all = [...spec.containers, ...(spec.initContainers ?? [])];
  const container = containerName ? all.find((one) => one.name === containerName) : own;
  if (container === undefined) throw new Error(`container ${containerName ?? ''} not found`);
  const [list = '', name = ''] = resource.split(/\.(.*)/s);
  let amount = container.resources?.[list as 'limits' | 'requests']?.[name];
  if (list === 'limits') amount ??= spec.resources?.limits?.[name];
  if (amount === undefined && list === 'limits') {
    const { nodeName = '' } = spec;
    const node = informers.of(NODES).get('', nodeName) ?? (await orNull(client.resource(NODES).get('', nodeName)));
    amount = node?.status.allocatable?.[name];
  }
  const unit = parseQuantity(String(divisor)).nanos || 1_000_000_000n;
  return String((parseQuantity(String(amount ?? 0)).nanos + unit - 1n) / unit);
}
