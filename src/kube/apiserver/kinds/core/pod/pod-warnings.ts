/**
 * Warnings about pods that are valid but probably wrong. Clients print them: `Warning: spec.nodeSelector[...]:
 * deprecated ...`.
 */

import { getOwn } from '../../../../../base/util/objects/own.js';
import type {
  ContainerPort,
  EnvVar,
  NodeSelectorTerm,
  Pod,
  PodSpec,
  PodTemplateSpec,
  Volume,
} from '../../../../api/api-types.js';
import { checkDnsLabel, checkLabelValue } from '../../../../api/names.js';
import type { KubeObject } from '../../../../api/object.js';
import { nameOf } from '../../columns.js';
import type { Field } from '../../field.js';
import { warningsOf } from '../../field.js';
import { ipWarnings } from '../../ip.js';
import { warnOfFraction } from '../../quantities.js';
import { warnOfClaimSpec } from '../volume-claim-rules.js';
import { containerFields } from './containers.js';
import { warnOfAnnotations } from './pod-annotations.js';
import { HARD, podTerms, SOFT } from './scheduling-validation.js';

const OLD_LABELS: Readonly<Record<string, string>> = {
  'beta.kubernetes.io/arch': 'deprecated since v1.14; use "kubernetes.io/arch" instead',
  'beta.kubernetes.io/os': 'deprecated since v1.14; use "kubernetes.io/os" instead',
  'beta.kubernetes.io/instance-type': 'deprecated since v1.17; use "node.kubernetes.io/instance-type" instead',
  'failure-domain.beta.kubernetes.io/region': 'deprecated since v1.17; use "topology.kubernetes.io/region" instead',
  'failure-domain.beta.kubernetes.io/zone': 'deprecated since v1.17; use "topology.kubernetes.io/zone" instead',
  'app.kubernetes.io/created-by': 'deprecated since v1.9',
  'scheduler.alpha.kubernetes.io/preferAvoidPods': 'deprecated since v1.22; use Taints and Tolerations instead',
  'node-role.kubernetes.io/master': 'use "node-role.kubernetes.io/control-plane" instead',
};
/** Volume sources that Kubernetes can no longer mount. */
const OLD_VOLUMES: Readonly<Record<string, string>> = {
  cephfs: 'deprecated in v1.28, non-functional in v1.31+',
  flocker: 'deprecated in v1.22, non-functional in v1.25+',
  gitRepo: 'deprecated in v1.11, and disabled by default in v1.33+',
  glusterfs: 'deprecated in v1.25, non-functional in v1.26+',
  photonPersistentDisk: 'deprecated in v1.11, non-functional in v1.16+',
  quobyte: 'deprecated in v1.22, non-functional in v1.25+',
  rbd: 'deprecated in v1.28, non-functional in v1.31+',
  scaleIO: 'deprecated in v1.16, non-functional in v1.22+',
  storageos: 'deprecated in v1.22, non-functional in v1.25+',
};
/** Each path or port is compared with so many earlier ones at most, which keeps the time linear. */
const COMPARED_MAX = 100;

/** Says why a label of nodes should no longer be used. */
export function oldLabelWarning(key: string): string | undefined {
  return getOwn(OLD_LABELS, key);
}

/** Warns of an old label of nodes, for kinds without a pod. @param before put before the warning */
export function labelWarnings(path: string, key: string, before = ''): string[] {
  const why = oldLabelWarning(key);
  return why === undefined ? [] : [`${path}: ${before}${why}`];
}

/** Warnings for a new pod. */
export function podWarnings(pod: Pod, old: Pod | null): string[] {
  if (old !== null) return [];
  return [...nameWarnings(pod, null, "the Pod's hostname"), ...warningsOf(pod, (field) => warnOfPod(field, true))];
}

export function podStatusWarnings(pod: Pod): string[] {
  return (['podIPs', 'hostIPs'] as const).flatMap((list) =>
    (pod.status[list] ?? []).flatMap(({ ip }, i) => ipWarnings(`status.${list}[${i}].ip`, ip)),
  );
}

/**
 * Warnings for a controller's pod template, if the object is new or its spec has changed.
 * @param path path of the template
 */
export function templateWarnings(
  object: KubeObject,
  old: KubeObject | null,
  template: PodTemplateSpec | undefined,
  path = 'spec.template',
): string[] {
  if (!template || (old !== null && old.metadata.generation === object.metadata.generation)) return [];
  return warningsOf(template, (field) => warnOfPod(field.as(path), false));
}

/** Warns of a new object whose name makes no host name. */
export function nameWarnings(object: KubeObject, old: KubeObject | null, use = 'Pod names and hostnames'): string[] {
  const wrong = old === null ? checkDnsLabel(nameOf(object)) : [];
  if (wrong.length === 0) return [];
  const why = 'which can result in surprising behavior; a DNS label is recommended';
  return [`metadata.name: this is used in ${use}, ${why}: [${wrong.join(' ')}]`];
}

function warnOfPod(template: Field<PodTemplateSpec>, isPod: boolean): void {
  const spec = template.at('spec');
  const secrets = spec.at('imagePullSecrets').items();
  const aliases = spec
    .at('hostAliases')
    .items()
    .map((alias) => alias.at('ip'));
  warnOfPlace(spec);
  warnOfAnnotations(template, isPod);
  for (const volume of spec.at('volumes').items()) {
    warnOfSource(volume);
    warnOfClaimSpec(volume.at('ephemeral').at('volumeClaimTemplate').at('spec'));
    warnOfOverlaps(volume.as(''));
  }
  warnOfRepeated(aliases, 'ip');
  warnOfRepeated(
    secrets.map((secret) => secret.at('name')),
    'name',
  );
  for (const secret of secrets) if (!secret.value.name) secret.at('name').warn('invalid empty name ""');
  warnOfBytes(spec.at('overhead'));
  warnOfContainers(spec);
  const grace = spec.at('terminationGracePeriodSeconds');
  if (grace.value! < 0) grace.warn('must be >= 0; negative values are invalid and will be treated as 1');
  for (const ip of [...spec.at('dnsConfig').at('nameservers').items(), ...aliases]) {
    for (const text of ipWarnings(ip.path, ip.value)) ip.as('').warn(text);
  }
}

function warnOfKey(key: Field<string>): void {
  const why = oldLabelWarning(key.value);
  if (why !== undefined) key.warn(`${key.value} is ${why}`);
}

/** Deprecated labels, and values that only a preferred term may have. Also for PersistentVolumes. */
export function warnOfNodeTerm(term: Field<NodeSelectorTerm>): void {
  for (const requirement of term.at('matchExpressions').items()) {
    warnOfKey(requirement.at('key'));
    for (const value of requirement.at('values').items()) {
      for (const why of checkLabelValue(value.value)) value.warn(`${value.value} is invalid, ${why}`);
    }
  }
}

/** Deprecated node labels, and selectors that match nothing. */
function warnOfPlace(spec: Field<PodSpec>): void {
  for (const [name, value] of spec.at('nodeSelector').entries()) {
    const why = oldLabelWarning(name);
    if (why !== undefined) value.warn(why);
  }
  const node = spec.at('affinity').at('nodeAffinity');
  for (const term of node.at(HARD).at('nodeSelectorTerms').items()) warnOfNodeTerm(term);
  for (const term of node.at(SOFT).items()) warnOfNodeTerm(term.at('preference'));
  const constraints = spec.at('topologySpreadConstraints').items();
  for (const constraint of constraints) warnOfKey(constraint.at('topologyKey'));
  for (const term of [...constraints, ...podTerms(spec.at('affinity'))] as Field<{ labelSelector?: object }>[]) {
    if (!term.value.labelSelector) term.at('labelSelector').warn('a null labelSelector results in matching no pod');
  }
}

/** @param holder a volume, or the spec of a PersistentVolume */
export function warnOfSource(holder: Field<object>): void {
  for (const source of Object.keys(holder.value)) {
    const why = getOwn(OLD_VOLUMES, source);
    // Kubernetes spells one of them in its own way.
    if (why !== undefined) holder.below(source === 'storageos' ? 'storageOS' : source, true).warn(why);
  }
}

/** Files of a volume that are the same, or lie in each other. */
function warnOfOverlaps(volume: Field<Volume>): void {
  const { name, configMap, secret, downwardAPI, projected } = volume.value;
  const earlier: { path: string; text: string }[] = [];
  const add = (items: readonly { path: string }[] = [], what: () => string) => {
    for (const item of items) {
      const path = `${item.path.slice(0, item.path.search(/[^/]\/*$/) + 1)}/`;
      const text = JSON.stringify(path.slice(0, -1)) + (projected ? ` (${what()})` : '');
      for (const other of earlier) {
        if (!path.startsWith(other.path) && !other.path.startsWith(path)) continue;
        volume.warn(
          `volume "${name}" (${projected ? 'Projected' : what()}): overlapping paths: ${text} with ${other.text}`,
        );
      }
      if (earlier.length < COMPARED_MAX) earlier.push({ path, text });
    }
  };
  add(configMap?.items, () => `ConfigMap ${JSON.stringify(configMap?.name)}`);
  add(secret?.items, () => `Secret ${JSON.stringify(secret?.secretName)}`);
  add(downwardAPI?.items, () => 'DownwardAPI');
  for (const source of projected?.sources ?? []) {
    if (Object.keys(source).length === 0) volume.warn(`volume "${name}" (Projected) has no sources provided`);
    add(source.configMap?.items, () => `ConfigMap ${JSON.stringify(source.configMap?.name?.slice(0, 253))}`);
    add(source.secret?.items, () => `Secret ${JSON.stringify(source.secret?.name?.slice(0, 253))}`);
    add(source.downwardAPI?.items, () => 'DownwardAPI');
    add(source.serviceAccountToken && [source.serviceAccountToken], () => 'ServiceAccountToken');
  }
}

function warnOfRepeated(texts: readonly Field<string | undefined>[], what: string): void {
  const seen = new Set<string>();
  for (const text of texts) {
    const { value = '' } = text;
    if (seen.has(value)) text.warn(`duplicate ${what} ${JSON.stringify(value)}`);
    seen.add(value);
  }
}

function warnOfBytes(amounts: Field<Record<string, string> | undefined>): void {
  if (amounts.value) for (const name of ['memory', 'ephemeral-storage']) warnOfFraction(amounts.entry(name));
}

function warnOfContainers(spec: Field<PodSpec>): void {
  const byNumber = new Map<string, Field<ContainerPort>[]>();
  const byName = new Map<string, Field<ContainerPort>>();
  for (const container of containerFields(spec)) {
    warnOfBytes(container.at('resources').at('limits'));
    warnOfBytes(container.at('resources').at('requests'));
    warnOfVariables(container.at('env'));
    for (const port of container.at('ports').items()) {
      const { name = '', containerPort, protocol } = port.value;
      const earlier = byNumber.get(`${containerPort}/${protocol}`) ?? [];
      warnOfPort(port, earlier);
      if (earlier.length < COMPARED_MAX) byNumber.set(`${containerPort}/${protocol}`, [...earlier, port]);
      const first = byName.get(name)?.path;
      if (first !== undefined) {
        port.warn(
          `duplicate port name "${name}" with ${first}, services and probes that select ports by name will use ${first}`,
        );
      } else if (name !== '') byName.set(name, port);
    }
  }
}

/** Repeated variables, unless the later one adds to the value of the earlier. */
function warnOfVariables(env: Field<EnvVar[] | undefined>): void {
  const names = new Set<string>();
  for (const variable of env.items()) {
    const { name, value = '' } = variable.value;
    if (names.has(name) && (value === `$(${name})` || !value.includes(`$(${name})`))) {
      variable.warn(`hides previous definition of ${JSON.stringify(name)}, which may be dropped when using apply`);
    }
    names.add(name);
  }
}

/** @param earlier ports with the same number and protocol */
function warnOfPort(port: Field<ContainerPort>, earlier: readonly Field<ContainerPort>[]): void {
  const { name = '', containerPort, protocol, hostPort = 0, hostIP = '' } = port.value;
  if (hostIP !== '' && !hostPort) {
    const text = `{Name:${name} HostPort:0 ContainerPort:${containerPort} Protocol:${protocol} HostIP:${hostIP}}`;
    port.warn(`hostIP set without hostPort: ${text}`);
  }
  for (const other of earlier) {
    const { hostPort: otherPort = 0, hostIP: otherIP = '' } = other.value;
    const warn = (what: string) => port.warn(`${what} port definition with ${other.path}`);
    if (otherPort === hostPort && otherIP === hostIP) warn('duplicate');
    else if (!otherPort || !hostPort) warn('overlapping');
    else if (otherPort === hostPort && (otherIP === '' || hostIP === '')) warn('dangerously ambiguous');
  }
}
