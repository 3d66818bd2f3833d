/** Validates a container's environment: variables and their sources. */

import type {
  EnvFromSource,
  EnvVar,
  ObjectFieldSelector,
  ResourceFieldSelector,
  Volume,
} from '../../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain, checkName, checkQualifiedName } from '../../../../api/names.js';
import type { Field } from '../../field.js';
import { checkConfigKey, each, ifSet, mandatory, matches, struct } from '../../field-rules.js';
import { checkNoBacksteps } from '../../local-path.js';
import { nanosOf } from '../../quantities.js';

const FIELD_PATHS = [
  'metadata.name',
  'metadata.namespace',
  'metadata.uid',
  'spec.nodeName',
  'spec.serviceAccountName',
  'status.hostIP',
  'status.hostIPs',
  'status.podIP',
  'status.podIPs',
];
/** Fields that exist. Those that variables or volumes cannot use are refused with another error. */
const POD_FIELDS = [
  ...FIELD_PATHS,
  ...['metadata.annotations', 'metadata.labels', 'spec.restartPolicy', 'spec.schedulerName', 'status.phase'],
];
const VOLUME_FIELD_PATHS = [
  'metadata.annotations',
  'metadata.labels',
  'metadata.name',
  'metadata.namespace',
  'metadata.uid',
];
const RESOURCE = /^(?:limits|requests)\.(cpu$|memory$|ephemeral-storage$|hugepages-)/;
const RESOURCES = [
  'limits.cpu',
  'limits.ephemeral-storage',
  'limits.memory',
  'requests.cpu',
  'requests.ephemeral-storage',
  'requests.memory',
];

/** Any printable ASCII character except `=`. */
function checkVariableName(name: string): string[] {
  if (/^[ -<>-~]+$/.test(name)) return [];
  return ["a valid environment variable name must consist only of printable ASCII characters other than '='"];
}

const ONE_ONLY = 'may not have more than one field specified at a time';
const KEY_SELECTOR = struct<{ name?: string; key: string }>({
  name: matches(checkDnsSubdomain),
  key: mandatory(checkConfigKey),
});

export const validateVariables = each(
  struct<EnvVar>(
    {
      name: mandatory(checkVariableName),
      valueFrom: struct({
        fieldRef: ifSet((ref) => validateFieldRef(ref, FIELD_PATHS)),
        resourceFieldRef: ifSet(validateResourceRef),
        configMapKeyRef: KEY_SELECTOR,
        secretKeyRef: KEY_SELECTOR,
        fileKeyRef: struct({
          key: mandatory(checkVariableName),
          volumeName: mandatory(checkDnsLabel),
          path: mandatory(checkNoBacksteps),
        }),
      }),
    },
    (variable) => {
      if (!variable.value.valueFrom) return;
      const source = variable.at('valueFrom');
      const given = Object.keys(variable.value.valueFrom).length;
      if (given === 0) {
        source.invalid(
          'must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, `secretKeyRef` or `fileKeyRef`',
          '',
        );
      } else if (variable.value.value) source.invalid('may not be specified when `value` is not empty', '');
      else if (given > 1) source.invalid(ONE_ONLY, '');
    },
  ),
);

/** A variable can come from a file only in an emptyDir, where an init container has written it. */
export function validateFileVolumes(variables: Field<EnvVar[] | undefined>, volumes: readonly Volume[] = []): void {
  for (const variable of variables.items()) {
    if (!variable.value.valueFrom?.fileKeyRef) continue;
    const name = variable.at('valueFrom').at('fileKeyRef').at('volumeName');
    const volume = volumes.findLast((each) => each.name === name.value);
    if (!volume) name.notFound();
    else if (!volume.emptyDir) name.invalid('referenced volume must be of type emptyDir');
  }
}

/** Kubernetes lets these names end in a hyphen. */
const WHOLE_SOURCE = struct<{ name?: string }>({ name: mandatory((name) => checkName('dns-subdomain', name, true)) });

export function validateEnvFrom(sources: Field<EnvFromSource[] | undefined>): void {
  for (const source of sources.items()) {
    const { configMapRef, secretRef } = source.value;
    source.at('prefix').optional(checkVariableName);
    WHOLE_SOURCE(source.at('configMapRef'));
    WHOLE_SOURCE(source.at('secretRef'));
    if (configMapRef && secretRef) sources.invalid(ONE_ONLY, '');
    if (!configMapRef && !secretRef) sources.invalid('must specify one of: `configMapRef` or `secretRef`', '');
  }
}

/** Validates a field of a downwardAPI volume, which may also be all labels or annotations. */
export function validateVolumeFieldRef(ref: Field<ObjectFieldSelector | undefined>): void {
  validateFieldRef(ref, VOLUME_FIELD_PATHS);
}

function validateFieldRef(ref: Field<ObjectFieldSelector | undefined>, known: readonly string[]): void {
  const { apiVersion, fieldPath = '' } = ref.value ?? {};
  const path = ref.at('fieldPath');
  const open = fieldPath.endsWith("']") ? fieldPath.indexOf("['") : -1;
  const map = fieldPath.slice(0, Math.max(open, 0));
  const key = fieldPath.slice(open + 2, -2);
  const label = fieldPath === 'spec.host' ? 'spec.nodeName' : fieldPath;
  const refuse = (why: string) => path.invalid(`error converting fieldPath: ${why}`);
  if (!apiVersion) ref.at('apiVersion').required();
  else if (fieldPath === '') path.required();
  else if (apiVersion !== 'v1') refuse(`unsupported pod version: ${apiVersion}`);
  else if (map === 'metadata.labels') ref.with(key).matches(checkQualifiedName);
  else if (map === 'metadata.annotations') ref.with(key.toLowerCase()).matches(checkQualifiedName);
  else if (map !== '') refuse(`field label does not support subscript: ${fieldPath}`);
  else if (!POD_FIELDS.includes(label)) refuse(`field label not supported: ${fieldPath}`);
  else path.with(label).oneOf(known);
}

const BYTE_DIVISORS = ['1', '1k', '1M', '1G', '1T', '1P', '1E', '1Ki', '1Mi', '1Gi', '1Ti', '1Pi', '1Ei'];

/** @param inVolume the container is not known, as it is for a variable */
export function validateResourceRef(ref: Field<ResourceFieldSelector | undefined>, inVolume = false): void {
  const { containerName, resource = '', divisor = '0' } = ref.value ?? {};
  const name = RESOURCE.exec(resource)?.[1];
  if (inVolume && !containerName) ref.at('containerName').required();
  else if (name === undefined) ref.at('resource').mandatoryOneOf(RESOURCES);
  const divisors = name === 'cpu' ? ['1m', '1'] : BYTE_DIVISORS;
  if (name === undefined || nanosOf(divisor) === 0n || divisors.includes(divisor)) return;
  const list = divisors.join(name === 'cpu' ? ' and ' : ', ');
  const called = name === 'ephemeral-storage' ? 'local ephemeral storage' : name.replace(/-$/, '');
  ref.at('divisor').invalid(`only divisor's values ${list} are supported with the ${called} resource`, resource);
}
