/** Defaults of pods and pod templates that depend on other fields. They only set absent ones, so they are idempotent. */

import { getOwn } from '../../../../../base/util/objects/own.js';
import type { Pod, PodSpec, PodTemplateSpec, ResourceRequirements, Volume } from '../../../../api/api-types.js';
import { containersTotal, isPodLevel } from '../../../../api/pod-resources.js';
import { listOf } from '../../../../api/resource-amounts.js';
import { nanosOf } from '../../quantities.js';
import { isHugePages } from '../../resource-names.js';
import { containersOf } from './containers.js';

/** Older clients announced init containers in these annotations. */
const INIT_ANNOTATION = /^pod\.(alpha|beta)\.kubernetes\.io\/init-container(s|-statuses)$/;

/** Sets the defaults of a controller's `spec.template`, which pods have too. */
export function setTemplateDefaults(template: PodTemplateSpec | undefined): void {
  if (!template) return;
  // An empty overhead is kept only in a pod, whose admission refuses it.
  if (template.spec.overhead && Object.keys(template.spec.overhead).length === 0) delete template.spec.overhead;
  setSharedDefaults(template);
}

function setSharedDefaults({ metadata, spec }: PodTemplateSpec): void {
  for (const name in metadata.annotations) {
    if (!INIT_ANNOTATION.test(name)) continue;
    delete metadata.annotations[name];
    if (Object.keys(metadata.annotations).length === 0) delete (metadata as PodTemplateSpec['metadata']).annotations;
  }
  // `serviceAccount` is the deprecated name of the field, kept equal for older clients.
  if (spec.serviceAccountName) spec.serviceAccount = spec.serviceAccountName;
  else if (spec.serviceAccount) spec.serviceAccountName = spec.serviceAccount;
  for (const container of containersOf(spec)) container.imagePullPolicy ||= pullPolicyOf(container.image);
  for (const volume of spec.volumes ?? []) {
    if (volumeSources(volume).length === 0) volume.emptyDir = {};
    if (volume.image) volume.image.pullPolicy ||= pullPolicyOf(volume.image.reference);
  }
}

/** Defaults of pods only. Templates keep these fields absent, so that later defaults apply to their pods. */
export function setPodDefaults(pod: Pod): void {
  setSharedDefaults(pod);
  const { spec, status } = pod;
  spec.enableServiceLinks ??= true;
  if (spec.terminationGracePeriodSeconds! < 0) spec.terminationGracePeriodSeconds = 1;
  for (const { resources, ports = [] } of [...(spec.initContainers ?? []), ...(spec.containers ?? [])]) {
    fill(resources, 'requests', resources.limits);
    if (spec.hostNetwork) for (const port of ports) if (port.containerPort) port.hostPort ||= port.containerPort;
  }
  // `podIP` decides if the two differ: older clients know only it.
  const first = status.podIPs?.[0]?.ip;
  if (status.podIP && status.podIP !== first) status.podIPs = [{ ip: status.podIP }];
  else if (first) status.podIP = first;
}

/** Adds the amounts that a list lacks. */
function fill(
  resources: ResourceRequirements,
  part: 'requests' | 'limits',
  amounts: Readonly<Record<string, string>> = {},
  wanted?: (name: string) => boolean,
): void {
  for (const [name, amount] of Object.entries(amounts)) {
    if (wanted?.(name) === false) continue;
    const list = (resources[part] ??= {});
    list[name] = getOwn(list, name) ?? amount;
  }
}

/**
 * Completes the resources of a whole pod from those of its containers. This is done when a pod is created or resized,
 * and not with the other defaults, which would change stored pods.
 */
export function setPodResourceDefaults(spec: PodSpec): void {
  const own = spec.resources;
  if (!own?.limits && !own?.requests) return;
  const limits = listOf(containersTotal(spec, 'limits'));
  fill(own, 'limits', limits, (name) => isHugePages(name) && getOwn(own.requests, name) === undefined);
  fill(own, 'requests', listOf(containersTotal(spec, 'requests')), (name) => name === 'cpu' || name === 'memory');
  fill(own, 'requests', own.limits, isPodLevel);
  const containers = [...(spec.initContainers ?? []), ...(spec.containers ?? [])];
  for (const [name, request] of Object.entries(own.requests ?? {})) {
    const limit = getOwn(limits, name);
    if (limit === undefined || containers.some(({ resources }) => getOwn(resources.limits, name) === undefined))
      continue;
    fill(own, 'limits', { [name]: nanosOf(request) > nanosOf(limit) ? request : limit }, isPodLevel);
  }
}

const REGISTRY = /^([a-z0-9][-a-z0-9.]*|\[[a-f0-9:]+\])(:\d+)?$/i;
const PATH_PART = /^[a-z0-9]+((\.|__?|-+)[a-z0-9]+)*$/;
const DIGEST = /^(sha256:[a-f0-9]{64}|sha384:[a-f0-9]{96}|sha512:[a-f0-9]{128})$/;
const PATH_LENGTH_MAX = 255;

const pullPolicyOf = (image = '') => (isLatest(image) ? 'Always' : 'IfNotPresent');

/** Without tag and digest an image means `latest`. A text that is no image reference has no tag. */
function isLatest(image: string): boolean {
  const [named = '', digest, ...more] = image.split('@');
  const name = named.replace(/:latest$/, '');
  if (digest !== undefined && (name === named || more.length > 0 || !DIGEST.test(digest))) return false;
  const parts = name.split('/');
  if (parts.length > 1 && /[.:A-Z]/.test(parts[0]!) && REGISTRY.test(parts[0]!)) parts.shift();
  const isShort = parts.join('/').length <= PATH_LENGTH_MAX - (name.includes('/') ? 0 : 'library/'.length);
  return isShort && parts.every((part) => PATH_PART.test(part)) && !/^[a-f0-9]{64}$/.test(image);
}

/** Names of a volume's sources: all its fields except `name`. */
export function volumeSources(volume: Volume): string[] {
  return Object.entries(volume).flatMap(([field, value]) => (field !== 'name' && value ? [field] : []));
}
