/** Rules of pods/status. */

import type { ContainerStatus, Pod, PodStatus } from '../../../../api/api-types.js';
import { checkDnsSubdomain, checkQualifiedName } from '../../../../api/names.js';
import { putBack } from '../../changed-fields.js';
import type { Field } from '../../field.js';
import type { Rule } from '../../field-rules.js';
import { each, inRange, optional, struct } from '../../field-rules.js';
import type { GatedFields } from '../../gated-fields.js';
import { dropGated } from '../../gated-fields.js';
import { checkIp, isIp } from '../../ip.js';
import { validateDeviceStatus } from './device-status.js';
import { validateAnnotationsUpdate, validatePodAnnotations } from './pod-annotations.js';
import { qosClassOf } from './qos-class.js';
import { mayRestart } from './restart-rules.js';

const LISTS = ['containerStatuses', 'initContainerStatuses', 'ephemeralContainerStatuses'] as const;

const GATED: GatedFields<PodStatus> = {
  nodeAllocatableResourceClaimStatuses: (status) => [status],
  volumeHealth: (status) => [status],
  volumeStatus: (status) =>
    LISTS.flatMap((list) => status[list] ?? []).flatMap(({ volumeMounts = [] }) => volumeMounts),
};

/** Keeps what clients older than these fields would erase. */
export function preparePodStatus({ status }: Pod, old: Pod): void {
  status.qosClass ||= old.status.qosClass ?? qosClassOf(old.spec);
  if (old.status.observedGeneration) status.observedGeneration ||= old.status.observedGeneration;
  for (const name of ['resourceClaimStatuses', 'extendedResourceClaimStatus'] as const) {
    if (status[name] === undefined) putBack(status, old.status, name);
  }
  const generations = new Map(old.status.conditions?.map(({ type, observedGeneration }) => [type, observedGeneration]));
  for (const condition of status.conditions ?? []) {
    const before = generations.get(condition.type);
    if (before) condition.observedGeneration ||= before;
    generations.delete(condition.type);
  }
  dropGated(GATED, status, old.status);
}

const GENERATION: Rule<number | undefined> = (generation) => {
  if (generation.value! < 0) generation.invalid('must be a non-negative integer');
};

function validateAddresses(list: Field<{ ip: string }[] | undefined>): void {
  for (const item of list.items()) item.with(item.value.ip).matches(checkIp);
  const ips = list.value?.map(({ ip }) => ip) ?? [];
  if (ips.length < 2) return;
  const wrong = ips.find((ip) => !isIp(ip));
  if (wrong !== undefined) {
    const message = `Internal error: failed to check for dual stack with error:invalid IP ${wrong}`;
    list.run((_, field) => [{ type: 'InternalError', field, message }]);
  }
  if (wrong !== undefined || ips.length > 2 || isIpv6(ips[0]!) === isIpv6(ips[1]!)) {
    list.invalid('may specify no more than one IP for each IP family');
  }
}

const isIpv6 = (ip: string) => ip.includes(':') && !/^::ffff:\d+\./i.test(ip);

const STATUS = struct<PodStatus>({
  conditions: each(
    struct({ observedGeneration: GENERATION, type: (type) => type.named('Type').matches(checkQualifiedName) }),
  ),
  nominatedNodeName: optional(checkDnsSubdomain),
  observedGeneration: GENERATION,
  podIPs: validateAddresses,
  hostIPs: validateAddresses,
});

const ID = inRange(0);
const LINUX_USER = struct<{ uid: number; gid: number; supplementalGroups?: number[] }>({
  uid: ID,
  gid: ID,
  supplementalGroups: each(ID),
});

export function validatePodStatus(pod: Field<Pod>, old: Pod): void {
  const status = pod.at('status');
  const annotations = pod.at('metadata').at('annotations');
  validateAnnotationsUpdate(annotations, old.metadata.annotations);
  validatePodAnnotations(annotations, pod.value);
  STATUS(status);
  if (status.value.podIPs && !status.value.podIP) {
    status.at('podIPs').invalid('podIP and podIPs must either both be set or both be unset');
  }
  if (old.status.qosClass) status.at('qosClass').unchanged(old.status.qosClass);
  const [first] = status.at('hostIPs').items();
  if (first && first.value.ip !== (status.value.hostIP ?? '')) first.at('ip').invalid('must be equal to `hostIP`');
  for (const list of LISTS) {
    validateEnds(status.at(list), old, list);
    for (const container of status.at(list).items()) {
      if (!container.value.user?.linux) continue;
      const user = container.at('user').at('linux');
      if (old.spec.os?.name === 'windows') user.forbidden('cannot be set for a windows pod');
      else LINUX_USER(user);
    }
  }
  const nominated = status.at('nominatedNodeName');
  if (old.spec.nodeName && nominated.value && nominated.value !== old.status.nominatedNodeName) {
    nominated.forbidden('may not be set on pods that are already bound to a node');
  }
  validateDeviceStatus(status, old.spec);
}

/** A container that has ended, and that its policy does not restart, stays ended. */
function validateEnds(now: Field<ContainerStatus[] | undefined>, { spec, status }: Pod, list: (typeof LISTS)[number]) {
  const alive = new Set(now.value?.filter(({ state }) => !state.terminated).map(({ name }) => name));
  for (const before of now.with(status[list]).items()) {
    const { name, state } = before.value;
    if (!state.terminated || !alive.has(name)) continue;
    if (list !== 'ephemeralContainerStatuses' && mayRestart(spec, name, state.terminated.exitCode)) continue;
    before.at('state').forbidden('may not be transitioned to non-terminated state');
  }
}
