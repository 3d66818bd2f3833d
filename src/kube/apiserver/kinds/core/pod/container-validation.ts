/**
 * Validates a single container: names, image, ports, environment, mounts, resources. Lists of containers are checked in
 * pod-validation.
 */
import type { Container, ContainerPort, EphemeralContainer, Volume, VolumeDevice } from '../../../../api/api-types.js';
import { checkDnsLabel } from '../../../../api/names.js';
import type { Field } from '../../field.js';
import { checkPortName, PROTOCOLS, validatePort } from '../../field-rules.js';
import { checkLocalPath } from '../../local-path.js';
import { validateEnvironment } from './environment-validation.js';
import { validateLifecycle, validateProbe } from './probe-validation.js';
import { validateResizePolicy, validateResources } from './resource-validation.js';
import { validateSecurityContext } from './security-validation.js';

export type ContainerRole = 'container' | 'init' | 'ephemeral';
/** Volumes of the pod by name, for mounts. */
export type Volumes = ReadonlyMap<string, Volume>;
type AnyContainer = Field<Container | EphemeralContainer>;

export function validateContainer(container: AnyContainer, role: ContainerRole, volumes: Volumes): void {
  container.at('name').mandatory(checkDnsLabel);
  const image = container.at('image');
  if (!image.value) image.required();
  else if (image.value !== image.value.trim()) image.invalid('must not have leading or trailing whitespace');
  container.at('imagePullPolicy').mandatoryOneOf(['Always', 'IfNotPresent', 'Never']);
  container.at('terminationMessagePolicy').oneOf(['File', 'FallbackToLogsOnError']);
  validatePorts(container.at('ports'));
  validateEnvironment(container);
  validateMounts(container, volumes);
  validateResources(container.at('resources'));
  validateResizePolicy(container.at('resizePolicy'));
  validateSecurityContext(container.at('securityContext'));
  if (role === 'ephemeral') validateEphemeral(container);
  else validateLife(container, role);
}

const PROBES = ['livenessProbe', 'readinessProbe', 'startupProbe'] as const;

/**
 * Validates restart policy, lifecycle hooks and probes. Of the init containers only sidecars (restartPolicy Always)
 * have hooks and probes.
 */
function validateLife(container: AnyContainer, role: ContainerRole): void {
  const policy = container.at('restartPolicy');
  if (policy.value && role === 'init') policy.oneOf(['Always']);
  if (policy.value && role === 'container') policy.forbidden('may not be set for non-init containers');
  for (const name of ['lifecycle', ...PROBES] as const) {
    const field = container.at(name);
    if (field.value === undefined) continue;
    if (role === 'init' && policy.value !== 'Always') {
      field.forbidden('may not be set for init containers without restartPolicy=Always');
    } else if (name === 'lifecycle') validateLifecycle(field.with(container.value.lifecycle!));
    else validateProbe(field.with(container.value[name]!), name);
  }
}

function validateEphemeral(container: AnyContainer): void {
  const why = 'cannot be set for an Ephemeral Container';
  if (container.value.ports?.length) container.at('ports').forbidden(why);
  for (const name of [...PROBES, 'lifecycle'] as const) if (container.value[name]) container.at(name).forbidden(why);
  const { limits, requests } = container.value.resources;
  if (limits || requests) container.at('resources').forbidden(why);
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

function validateMounts(container: AnyContainer, volumes: Volumes): void {
  const paths = new Set<string>();
  // Kubernetes reports errors inside a mount without its index.
  const whole = container.at('volumeMounts');
  for (const mount of whole.items()) {
    const { name, mountPath } = mount.value;
    if (!name) mount.at('name').required();
    if (!volumes.has(name)) mount.at('name').notFound();
    mount.at('mountPath').mandatory();
    if (paths.has(mountPath)) mount.at('mountPath').invalid('must be unique');
    paths.add(mountPath);
    const loose = whole.with(mount.value);
    loose.at('subPath').optional(checkLocalPath);
    if (mount.value.subPathExpr) {
      const expression = loose.at('subPathExpr');
      if (mount.value.subPath) expression.invalid('subPathExpr and subPath are mutually exclusive');
      expression.optional(checkLocalPath);
    }
    loose.at('mountPropagation').oneOf(['Bidirectional', 'HostToContainer', 'None']);
    loose.at('recursiveReadOnly').oneOf(['Disabled', 'Enabled', 'IfPossible']);
  }
  validateDevices(container.at('volumeDevices'), volumes, paths);
}

/** @param mounted paths of the container's volume mounts */
function validateDevices(
  devices: Field<VolumeDevice[] | undefined>,
  volumes: Volumes,
  mounted: ReadonlySet<string>,
): void {
  const names = new Set<string>();
  const paths = new Set<string>();
  for (const device of devices.items()) {
    const name = device.at('name');
    const path = device.at('devicePath');
    const volume = volumes.get(name.value);
    name.mandatory();
    if (names.has(name.value)) name.invalid('must be unique');
    if (volume === undefined) name.notFound();
    else if (!volume.persistentVolumeClaim && !volume.ephemeral) {
      name.invalid('can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode');
    }
    path.mandatory();
    if (path.value) {
      if (paths.has(path.value)) path.invalid('must be unique');
      if (path.value.includes('..')) path.invalid("can not contain backsteps ('..')");
      if (mounted.has(path.value)) path.invalid('must not already exist in volumeMounts');
    }
    names.add(name.value);
    paths.add(path.value);
  }
}
