/**
 * Warnings about pods that are valid but probably wrong. Clients print them: `Warning: spec.nodeSelector[...]:
 * deprecated ...`.
 */
import type { ContainerPort, EnvVar, Pod, PodSpec, PodTemplateSpec, Volume } from '../../../../api/api-types.js';
import { checkDnsLabel } from '../../../../api/names.js';
import type { KubeObject } from '../../../../api/object.js';
import { nameOf } from '../../columns.js';
import { Field } from '../../field.js';
import { isWhole } from '../../quantities.js';

const OLD_LABELS: Readonly<Record<string, readonly [since: string, now: string]>> = {
  'beta.kubernetes.io/arch': ['v1.14', 'kubernetes.io/arch'],
  'beta.kubernetes.io/os': ['v1.14', 'kubernetes.io/os'],
  'beta.kubernetes.io/instance-type': ['v1.17', 'node.kubernetes.io/instance-type'],
  'failure-domain.beta.kubernetes.io/region': ['v1.17', 'topology.kubernetes.io/region'],
  'failure-domain.beta.kubernetes.io/zone': ['v1.17', 'topology.kubernetes.io/zone'],
};
/** Volume sources that Kubernetes can no longer mount. */
export const OLD_VOLUMES: Readonly<Record<string, string>> = {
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
const CRITICAL = 'scheduler.alpha.kubernetes.io/critical-pod';
const APP_ARMOR = 'container.apparmor.security.beta.kubernetes.io/';
const HARD = 'requiredDuringSchedulingIgnoredDuringExecution';
const SOFT = 'preferredDuringSchedulingIgnoredDuringExecution';

type Warn = (field: Field, why: string) => void;

/** Warnings for a new pod. */
export function podWarnings(pod: Pod, old: Pod | null): string[] {
  return old === null ? [...nameWarnings(pod, "the Pod's hostname"), ...specWarnings(new Field(pod, []))] : [];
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
  const warnings = specWarnings(new Field(template, []).as(path));
  if (template.spec.terminationGracePeriodSeconds! < 0) {
    const why = 'must be >= 0; negative values are invalid and will be treated as 1';
    warnings.push(`${path}.spec.terminationGracePeriodSeconds: ${why}`);
  }
  return old === null ? [...nameWarnings(object, 'Pod names and hostnames'), ...warnings] : warnings;
}

function nameWarnings(object: KubeObject, use: string): string[] {
  const wrong = checkDnsLabel(nameOf(object));
  if (wrong.length === 0) return [];
  const why = 'which can result in surprising behavior; a DNS label is recommended';
  return [`metadata.name: this is used in ${use}, ${why}: [${wrong.join(' ')}]`];
}

function specWarnings(template: Field<PodTemplateSpec>): string[] {
  const warnings: string[] = [];
  const warn: Warn = (field, why) => warnings.push(`${field.path}: ${why}`);
  const spec = template.at('spec');
  const secrets = spec.at('imagePullSecrets').items();
  warnOfPlace(spec, warn);
  for (const volume of spec.at('volumes').items()) warnOfVolume(volume, warn);
  warnOfRepeated(spec.at('hostAliases').items(), 'ip', warn);
  for (const secret of secrets) if (!secret.value.name) warn(secret.at('name'), 'invalid empty name ""');
  warnOfRepeated(secrets, 'name', warn);
  warnOfFractions(spec.at('overhead'), warn);
  for (const [name, annotation] of template.at('metadata').at('annotations').entries()) {
    if (name === CRITICAL) warn(annotation, 'non-functional in v1.16+; use the "priorityClassName" field instead');
    else if (name.startsWith(APP_ARMOR)) {
      warn(annotation, 'deprecated since v1.30; use the "appArmorProfile" field instead');
    }
  }
  warnOfContainers(spec, warn);
  return warnings;
}

/** @param word put before the warning */
function warnOfLabel(name: string, field: Field, word: string, warn: Warn): void {
  const label = Object.hasOwn(OLD_LABELS, name) ? OLD_LABELS[name] : undefined;
  if (label !== undefined) warn(field, `${word}deprecated since ${label[0]}; use "${label[1]}" instead`);
}

/** Deprecated node labels, and selectors that match nothing. */
function warnOfPlace(spec: Field<PodSpec>, warn: Warn): void {
  for (const [name, value] of spec.at('nodeSelector').entries()) warnOfLabel(name, value, '', warn);
  const affinity = spec.at('affinity');
  const node = affinity.at('nodeAffinity');
  const soft = node.at(SOFT).items();
  const terms = [...node.at(HARD).at('nodeSelectorTerms').items(), ...soft.map((term) => term.at('preference'))];
  for (const key of terms.flatMap((term) => term.at('matchExpressions').items()).map((one) => one.at('key'))) {
    warnOfLabel(key.value, key, `${key.value} is `, warn);
  }
  const selects = (selector: Field) => {
    if (!selector.value) warn(selector, 'a null labelSelector results in matching no pod');
  };
  for (const constraint of spec.at('topologySpreadConstraints').items()) {
    const key = constraint.at('topologyKey');
    warnOfLabel(key.value, key, `${key.value} is `, warn);
    selects(constraint.at('labelSelector'));
  }
  for (const property of ['podAffinity', 'podAntiAffinity'] as const) {
    for (const term of affinity.at(property).at(HARD).items()) selects(term.at('labelSelector'));
    for (const term of affinity.at(property).at(SOFT).items()) selects(term.at('podAffinityTerm').at('labelSelector'));
  }
}

function warnOfVolume(volume: Field<Volume>, warn: Warn): void {
  for (const source of Object.keys(volume.value)) {
    if (!Object.hasOwn(OLD_VOLUMES, source)) continue;
    // Kubernetes spells one of them in its own way.
    warn(volume.as(`${volume.path}.${source === 'storageos' ? 'storageOS' : source}`), OLD_VOLUMES[source]!);
  }
  const claim = volume.at('ephemeral').at('volumeClaimTemplate').at('spec');
  warnOfFractions(claim.at('resources').at('requests'), warn);
}

/** Repeated values of a field in a list. */
function warnOfRepeated<K extends string>(
  items: readonly Field<{ [name in K]?: string }>[],
  name: K,
  warn: Warn,
): void {
  const seen = new Set<string>();
  for (const item of items) {
    const value = item.value[name];
    if (value && seen.has(value)) warn(item.as(`${item.path}.${name}`), `duplicate ${name} ${JSON.stringify(value)}`);
    if (value) seen.add(value);
  }
}

/** Fractional bytes: `100m` of memory was probably meant as 100Mi. */
function warnOfFractions(amounts: Field<Record<string, string> | undefined>, warn: Warn): void {
  for (const [name, { value }] of amounts.entries()) {
    if (!['memory', 'ephemeral-storage', 'storage'].includes(name) || isWhole(value)) continue;
    warn(amounts.entry(name), `fractional byte value "${value}" is invalid, must be an integer`);
  }
}

function warnOfContainers(spec: Field<PodSpec>, warn: Warn): void {
  const ports: Field<ContainerPort>[] = [];
  for (const container of [...spec.at('initContainers').items(), ...spec.at('containers').items()]) {
    warnOfFractions(container.at('resources').at('limits'), warn);
    warnOfFractions(container.at('resources').at('requests'), warn);
    warnOfVariables(container.at('env'), warn);
    for (const port of container.at('ports').items()) {
      warnOfPort(port, ports, warn);
      ports.push(port);
    }
  }
}

/** Repeated variables, unless the later one includes the value of the earlier. */
function warnOfVariables(env: Field<EnvVar[] | undefined>, warn: Warn): void {
  const names = new Set<string>();
  for (const variable of env.items()) {
    const { name, value = '' } = variable.value;
    if (names.has(name) && !value.includes(`$(${name})`)) {
      warn(variable, `hides previous definition of "${name}", which may be dropped when using apply`);
    }
    names.add(name);
  }
}

function warnOfPort(port: Field<ContainerPort>, before: readonly Field<ContainerPort>[], warn: Warn): void {
  const { name = '', containerPort, protocol, hostPort = 0, hostIP = '' } = port.value;
  if (hostIP !== '' && !hostPort) {
    const text = `{Name:${name} HostPort:0 ContainerPort:${containerPort} Protocol:${protocol} HostIP:${hostIP}}`;
    warn(port, `hostIP set without hostPort: ${text}`);
  }
  for (const other of before) {
    const { hostPort: otherPort = 0, hostIP: otherIP = '', ...same } = other.value;
    if (same.containerPort !== containerPort || same.protocol !== protocol) continue;
    const isSame = otherPort === hostPort && otherIP === hostIP;
    if (!isSame && otherPort && hostPort) continue;
    return warn(port, `${isSame ? 'duplicate' : 'overlapping'} port definition with ${other.path}`);
  }
}
