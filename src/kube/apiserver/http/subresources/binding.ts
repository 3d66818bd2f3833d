/** pods/binding and bindings: assigns a pod to a node, once. Source: core/v1 Binding. */

import { badRequest, conflict } from '../../../api/api-error.js';
import type { Binding, Pod, PodCondition } from '../../../api/api-types.js';
import { invalid, invalidObject, notSupported, required } from '../../../api/field-error.js';
import { timeText } from '../../../api/time-text.js';
import type { Kind } from '../../kinds/kind.js';
import type { Exchange } from '../exchange.js';
import type { ServerParts } from '../parts.js';
import { readAs } from '../read-object.js';
import { respond } from '../respond.js';
import { writeContext } from '../write-query.js';
import { admitSubresource } from './admit.js';
import type { SubresourceHandler } from './subresource.js';

const BINDINGS = { group: '', plural: 'pods/binding' };

export function bindingHandler(parts: ServerParts): SubresourceHandler {
  return async (exchange, kind) => {
    const binding = await readAs<Binding>(exchange, '', 'v1', 'Binding');
    await bind(parts, exchange, kind, exchange.info.name, binding);
  };
}

/** Handles a POST to `bindings`, which names the pod in its body. */
export async function bindByName(parts: ServerParts, exchange: Exchange, binding: Binding): Promise<void> {
  const pods = parts.kinds.findResource('', 'pods');
  const name = binding.metadata?.name ?? '';
  if (pods === undefined || name === '') throw badRequest('name is required');
  await bind(parts, exchange, pods, name, binding);
}

async function bind(parts: ServerParts, exchange: Exchange, pods: Kind, name: string, binding: Binding): Promise<void> {
  const context = writeContext(exchange, 'CreateOptions');
  binding.metadata ??= {};
  if (binding.metadata.name !== name) throw badRequest('name in URL does not match name in Binding object');
  const { user, warn } = exchange;
  const { info } = exchange;
  // Admission sees the resource in the path: `pods/binding` or `bindings`.
  const asked = parts.kinds.find(info.group, info.version, info.resource) ?? pods;
  await admitSubresource(parts, { info: { ...info, name }, user, warn }, asked, context, binding);
  const { metadata, target } = binding;
  const { name: node = '', kind = '' } = target ?? {};
  if (kind !== '' && kind !== 'Node') {
    throw invalidObject('', 'Binding', name, [notSupported('target.kind', kind, ['Node', '<empty>'])]);
  }
  if (node === '') throw invalidObject('', 'Binding', name, [required('target.name')]);
  if (/[/%]/.test(node)) throw invalidObject('', 'Binding', name, [invalid('target.name', node, 'is no name')]);
  await parts.storeOf(pods).update(
    exchange.info.namespace,
    name,
    (current) => {
      const pod = { ...(current as Pod), metadata: { ...(current as Pod).metadata } };
      const { nodeName: bound = '' } = pod.spec;
      if (metadata.uid !== undefined && metadata.uid !== pod.metadata.uid) {
        throw conflict(
          BINDINGS,
          name,
          `Precondition failed: UID in precondition: ${metadata.uid}, UID in object meta: ${pod.metadata.uid}`,
        );
      }
      if (pod.metadata.deletionTimestamp !== undefined) {
        throw conflict(BINDINGS, name, `pod ${name} is being deleted, cannot be assigned to a host`);
      }
      if (bound !== '') throw conflict(BINDINGS, name, `pod ${name} is already assigned to node "${bound}"`);
      if (pod.spec.schedulingGates?.length) {
        throw conflict(BINDINGS, name, `pod ${name} has non-empty .spec.schedulingGates`);
      }
      pod.spec = { ...pod.spec, nodeName: node };
      if (metadata.annotations !== undefined) {
        pod.metadata.annotations = { ...pod.metadata.annotations, ...metadata.annotations };
      }
      if (metadata.labels !== undefined) pod.metadata.labels = { ...pod.metadata.labels, ...metadata.labels };
      setScheduled(pod, parts.now());
      return { object: pod };
    },
    { dryRun: context.dryRun },
  );
  respond(exchange, 201, { kind: 'Status', apiVersion: 'v1', metadata: {}, status: 'Success', code: 201 });
}

function setScheduled(pod: Pod, now: number): void {
  const others = pod.status.conditions?.filter((one) => one.type !== 'PodScheduled') ?? [];
  const scheduled = { type: 'PodScheduled', status: 'True', lastProbeTime: null, lastTransitionTime: timeText(now) };
  pod.status = { ...pod.status, conditions: [...others, scheduled as unknown as PodCondition] };
  delete pod.status.nominatedNodeName;
}
