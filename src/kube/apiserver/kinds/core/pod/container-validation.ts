/** Validates the containers of a pod: names, images, ports, environment, mounts, resources. */

import type { Container, ContainerPort, EphemeralContainer, PodSpec, VolumeMount } from '../../../../api/api-types.js';
import { checkDnsLabel } from '../../../../api/names.js';
import type { Field } from '../../field.js';
import {
  checkPortName,
  mandatory,
  mandatoryOneOf,
  PROTOCOLS,
  REQUIRED,
  struct,
  validatePort,
} from '../../field-rules.js';
import { checkLocalPath, checkNoBacksteps } from '../../local-path.js';
import { validateEnvFrom, validateFileVolumes, validateVariables } from './environment-validation.js';
import { PROBES, validateLife } from './probe-validation.js';
import { validateResizePolicy, validateResources } from './resource-validation.js';
import { validateRestartRules } from './restart-rules.js';
import { validateSecurityContext } from './security-validation.js';
import type { Volumes } from './volume-validation.js';

const ROLES = ['containers', 'initContainers', 'ephemeralContainers'] as const;
const NOT_EPHEMERAL = 'cannot be set for an Ephemeral Container';

const CONTAINER = struct<Container>({
  name: mandatory(checkDnsLabel),
  image: REQUIRED,
  terminationMessagePolicy: mandatoryOneOf('File', 'FallbackToLogsOnError'),
  ports: validatePorts,
  env: validateVariables,
  envFrom: validateEnvFrom,
  imagePullPolicy: mandatoryOneOf('Always', 'IfNotPresent', 'Never'),
  securityContext: validateSecurityContext,
});

/** @param isPod false for templates */
export function validateContainers(spec: Field<PodSpec>, volumes: Volumes, isPod: boolean): void {
  const { resourceClaims = [], restartPolicy, terminationGracePeriodSeconds } = spec.value;
  const claims = new Set(resourceClaims.map(({ name }) => name).filter(Boolean));
  const names = new Set<string>();
  let targets = names;
  spec.at('containers').notEmpty();
  for (const role of ROLES) {
    if (role === 'ephemeralContainers') targets = new Set(names);
    for (const container of spec.at(role).items() as Field<EphemeralContainer>[]) {
      const { name, image = '' } = container.value;
      CONTAINER(container);
      validateMounts(container, volumes);
      validateResources(container.at('resources'), claims);
      validateResizePolicy(container.at('resizePolicy'), restartPolicy);
      if (name || role !== 'initContainers' || names.has(name)) container.at('name').once(names);
      if ((isPod || role === 'ephemeralContainers') && image !== image.trim()) {
        container.at('image').invalid('must not have leading or trailing whitespace');
      }
      validateFileVolumes(container.at('env'), spec.value.volumes);
      if (role !== 'ephemeralContainers') validateRestartRules(container, role === 'initContainers');
      if (role === 'ephemeralContainers') validateEphemeral(container, targets);
      else if (role === 'containers' || container.value.restartPolicy === 'Always') {
        validateLife(container, terminationGracePeriodSeconds ?? 0);
      } else validateShortLived(container);
    }
  }
  validateHostPorts(spec);
}

/** Validates an init container that is no sidecar. */
function validateShortLived(container: Field<Container>): void {
  forbidLife(container, 'may not be set for init containers without restartPolicy=Always');
  for (const policy of container.at('resizePolicy').items()) {
    if (policy.value.restartPolicy !== 'RestartContainer') continue;
    policy.at('restartPolicy').invalid("must not be set to 'RestartContainer' for non-sidecar initContainers");
  }
}

function forbidLife(container: Field<Container>, why: string): void {
  for (const name of ['lifecycle', ...PROBES] as const) if (container.value[name]) container.at(name).forbidden(why);
}

/** @param targets names of the other containers */
function validateEphemeral(container: Field<EphemeralContainer>, targets: ReadonlySet<string>): void {
  const target = container.at('targetContainerName');
  if (target.value && !targets.has(target.value)) target.notFound();
  for (const name of ['ports', 'resizePolicy', 'restartPolicy', 'restartPolicyRules'] as const) {
    if (container.value[name] !== undefined) container.at(name).forbidden(NOT_EPHEMERAL);
  }
  if (Object.keys(container.value.resources ?? {}).length > 0) container.at('resources').forbidden(NOT_EPHEMERAL);
  forbidLife(container, NOT_EPHEMERAL);
  for (const mount of container.at('volumeMounts').items()) {
    for (const name of ['subPath', 'subPathExpr'] as const)
      if (mount.value[name]) mount.at(name).forbidden(NOT_EPHEMERAL);
  }
}

function validatePorts(ports: Field<ContainerPort[] | undefined>): void {
  const names = new Set();
  for (const port of ports.items()) {
    const name = port.at('name');
    const number = port.at('containerPort');
    name.optional(checkPortName);
    // A wrong name is not reported twice.
    if (name.value && checkPortName(name.value).length === 0) name.once(names);
    if (number.value) validatePort(number);
    else number.required();
    if (port.value.hostPort) validatePort(port.at('hostPort'));
    port.at('protocol').mandatoryOneOf(PROTOCOLS);
  }
}

/** Host ports must be unique among containers that run together. With hostNetwork they equal the container's port. */
function validateHostPorts(spec: Field<PodSpec>): void {
  const taken = new Set();
  const take = (port: Field<ContainerPort>, among: Set<unknown>) => {
    const { hostPort, protocol, hostIP = '' } = port.value;
    if (hostPort) port.at('hostPort').once(among, `${protocol}/${hostIP}/${hostPort}`);
  };
  for (const container of spec.at('containers').items()) {
    for (const port of container.at('ports').items()) {
      take(port, taken);
      const { hostPort, containerPort } = port.value;
      if (!spec.value.hostNetwork || !hostPort || hostPort === containerPort) continue;
      port.at('hostPort').invalid('must match `containerPort` when `hostNetwork` is true');
    }
  }
  for (const { ports } of spec.value.initContainers ?? []) {
    const own = new Set();
    // Kubernetes reports each of them as the first.
    const [first] = spec.at('initContainers').with([{ ports }]).items();
    for (const port of first!.at('ports').items()) take(port, own);
  }
}

function validateMounts(container: Field<Container>, volumes: Volumes): void {
  const { volumeMounts = [], volumeDevices = [], securityContext } = container.value;
  if (volumeMounts.length + volumeDevices.length === 0) return;
  const mounted = new Map(volumeMounts.map(({ name, mountPath }) => [name, mountPath]));
  const devices = new Map(volumeDevices.map(({ name, devicePath }) => [name, devicePath]));
  const validateMount = placeRule(volumes, devices, 'volumeDevices');
  for (const mount of container.at('volumeMounts').items()) {
    validateMount(mount.at('name'), mount.at('mountPath'));
    if (mount.value.subPath && mount.value.subPathExpr) {
      mount.at('subPathExpr').invalid('subPathExpr and subPath are mutually exclusive');
    }
    // Kubernetes reports these without the index of the mount.
    validateMountOptions(container.at('volumeMounts').with(mount.value), securityContext?.privileged === true);
  }
  const validateDevice = placeRule(volumes, mounted, 'volumeMounts');
  const names = new Set<string>();
  for (const device of container.at('volumeDevices').items()) {
    const name = device.at('name');
    const path = device.at('devicePath');
    const volume = volumes.get(name.value);
    validateDevice(name, path);
    if (names.has(name.value)) name.invalid('must be unique');
    if (name.value) names.add(name.value);
    if (volume && !volume.persistentVolumeClaim && !volume.ephemeral) {
      name.invalid('can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode');
    }
    if (checkNoBacksteps(path.value).length > 0) path.invalid("can not contain backsteps ('..')");
  }
}

/**
 * Makes the rule for the volumes and paths of one container's mounts, or of its devices.
 * @param others path by volume in the other one of these lists
 */
function placeRule(volumes: Volumes, others: ReadonlyMap<string, string>, otherList: string) {
  const paths = new Set<string>();
  const otherPaths = new Set(others.values());
  return (name: Field<string>, path: Field<string>): void => {
    name.mandatory();
    if (!volumes.has(name.value)) name.notFound();
    path.mandatory();
    if (paths.has(path.value)) path.invalid('must be unique');
    paths.add(path.value);
    if (others.has(name.value)) name.invalid(`must not already exist in ${otherList}`);
    if (otherPaths.has(path.value)) path.invalid(`must not already exist as a path in ${otherList}`);
  };
}

function validateMountOptions(mount: Field<VolumeMount>, isPrivileged: boolean): void {
  const { readOnly, mountPropagation = 'None' } = mount.value;
  const recursive = mount.at('recursiveReadOnly');
  mount.at('subPath').optional(checkLocalPath);
  mount.at('subPathExpr').optional(checkLocalPath);
  mount.at('mountPropagation').oneOf(['Bidirectional', 'HostToContainer', 'None']);
  if (mountPropagation === 'Bidirectional' && !isPrivileged) {
    mount
      .at('mountPropagation')
      .forbidden('Bidirectional mount propagation is available only to privileged containers');
  }
  recursive.oneOf(['Disabled', 'Enabled', 'IfPossible']);
  if (recursive.value !== 'Enabled' && recursive.value !== 'IfPossible') return;
  if (!readOnly) recursive.forbidden('may only be specified when readOnly is true');
  if (mountPropagation !== 'None') {
    recursive.forbidden('may only be specified when mountPropagation is None or not specified');
  }
}
