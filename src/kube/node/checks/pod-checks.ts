/** What a kubelet with containerd refuses in the spec of a whole pod, in the order in which it finds it. */
import type { Pod, Volume } from '../../api/api-types.js';
import { podLimits, podRequests } from '../../api/pod-resources.js';
import type { Quantity } from '../../api/quantity.js';
import { parseQuantity, quantityValue } from '../../api/quantity.js';
import type { Finding } from '../runtime/finding.js';
import { hostnameOf } from '../spec/environment.js';
import { mountError, mountedVolumes } from '../spec/volumes.js';
import { forbiddenSysctls, isInvalidSysctlValue, sysctlPath } from './sysctls.js';

const FQDN_CHARS_MAX = 64;
const PAGE_BYTES = 4096;
/** With less memory than this, the kernel kills runc before the container's program starts. */
const MEMORY_BYTES_MIN = 2n * 1024n * 1024n;
export const TOO_LITTLE_MEMORY = 'container init was OOM-killed (memory limit too low?)';

/**
 * Findings that fail the pod at once. Whether it fits on its node is decided by NodeOptions.admit.
 * @param unsafeSysctls patterns of --allowed-unsafe-sysctls
 */
export function* admissionFindings({ metadata, spec }: Pod, unsafeSysctls: readonly string[]): Iterable<Finding> {
  yield* forbiddenSysctls(spec, unsafeSysctls);
  if ((metadata.labels?.['kubernetes.io/os'] ?? 'linux') !== 'linux') {
    const message = "Failed to admit pod as the `kubernetes.io/os` label doesn't match node label";
    yield { reason: 'PodOSSelectorNodeLabelDoesNotMatch', message };
  }
  if ((spec.os?.name ?? 'linux') !== 'linux') {
    yield { reason: 'PodOSNotSupported', message: "Failed to admit pod as the OS field doesn't match node OS" };
  }
}

/** Findings that leave the pod in ContainerCreating, because its volumes or its sandbox cannot be made. */
export function* sandboxFindings(pod: Pod): Iterable<Finding> {
  const memory = hasMemoryLimit(pod) ? podLimits(pod).get('memory') : undefined;
  for (const volume of mountedVolumes(pod)) {
    const error = volumeError(pod, volume);
    if (error !== null) yield noMount(volume, error);
    if (lacksSpace(volume, memory)) yield noMount(volume, 'no space left on device (memory limit too low?)');
  }
  const { metadata, spec } = pod;
  const fqdn = `${hostnameOf(pod)}.${spec.subdomain}.${metadata.namespace}.svc.cluster.local`;
  if (spec.setHostnameAsFQDN && spec.subdomain && !spec.hostNetwork && fqdn.length > FQDN_CHARS_MAX) {
    const sizes = `${FQDN_CHARS_MAX} characters is the max, ${fqdn.length} characters requested`;
    yield noSandbox(
      `failed to construct FQDN from pod hostname and cluster domain, FQDN ${fqdn} is too long (${sizes})`,
    );
  }
  const { runAsUser, runAsGroup, sysctls = [] } = spec.securityContext ?? {};
  if (runAsGroup !== undefined && runAsUser === undefined) {
    yield noSandbox(`failed to generate user string: user group "${runAsGroup}" is specified without user`);
  }
  if (isTooLittleMemory(memory)) yield noSandbox(TOO_LITTLE_MEMORY);
  for (const { name, value } of sysctls) {
    if (!isInvalidSysctlValue(name, value)) continue;
    yield { ...noSandbox(`write ${sysctlPath(name)}: invalid argument`), about: 'sysctl value' };
  }
}

/** A limit of zero is no limit. */
export function isTooLittleMemory(limit: Quantity | undefined): boolean {
  return limit !== undefined && limit.nanos > 0n && quantityValue(limit) < MEMORY_BYTES_MIN;
}

/** The cgroup of a pod has a limit if the pod sets one, or if each of its containers does. */
function hasMemoryLimit({ spec }: Pod): boolean {
  const isLimited = ({ resources }: Pick<Pod['spec'], 'resources'>): boolean =>
    parseQuantity(resources?.limits?.memory ?? '0').nanos > 0n;
  return isLimited(spec) || [...(spec.initContainers ?? []), ...spec.containers].every(isLimited);
}

function noSandbox(why: string): Finding {
  return { reason: 'FailedCreatePodSandBox', message: `Failed to create pod sandbox: ${why}` };
}

/** A projected volume, such as the token's, may not be larger than the pod's memory, and each file takes a page. */
function lacksSpace({ projected }: Volume, memory: Quantity | undefined): boolean {
  if (memory === undefined) return false;
  return Math.ceil(Number(quantityValue(memory)) / PAGE_BYTES) < (projected?.sources?.length ?? 0);
}

function noMount(volume: Volume, why: string): Finding {
  const { reason, message } = mountError(volume, new Error(why));
  return { reason, message };
}

function volumeError(pod: Pod, { emptyDir, gitRepo, downwardAPI, projected }: Volume): string | null {
  if (gitRepo) return 'git-repo volume plugin has been disabled';
  const medium: string = emptyDir?.medium ?? '';
  if (medium === 'HugePages' || medium.startsWith('HugePages-')) {
    const hasPages = [...podRequests(pod).keys()].some((name) => name.startsWith('hugepages-'));
    return hasPages
      ? null
      : `medium ${medium}: hugePages storage requested, but there is no resource request for huge pages`;
  }
  if (medium !== '' && medium !== 'Memory') return `unknown storage medium ${JSON.stringify(medium)}`;
  const sources = [downwardAPI, ...(projected?.sources ?? []).map((source) => source.downwardAPI)];
  const containers = [...(pod.spec.initContainers ?? []), ...pod.spec.containers];
  for (const { resourceFieldRef } of sources.flatMap((source) => source?.items ?? [])) {
    const name = resourceFieldRef?.containerName;
    if (name && !containers.some((one) => one.name === name)) return `container ${name} not found`;
  }
  return null;
}
