/** Validates a container's environment: variables and their sources. */
import type {
  Container,
  EnvFromSource,
  EnvVar,
  ObjectFieldSelector,
  ResourceFieldSelector,
} from '../../../../api/api-types.js';
import { checkDnsSubdomain, checkQualifiedName } from '../../../../api/names.js';
import type { Field } from '../../field.js';
import { checkConfigKey } from '../../field-rules.js';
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
const RESOURCE = /^(limits|requests)\.(cpu|memory|ephemeral-storage|hugepages-.+)$/;
const RESOURCES = [
  'limits.cpu',
  'limits.ephemeral-storage',
  'limits.memory',
  'requests.cpu',
  'requests.ephemeral-storage',
  'requests.memory',
];

/** Any printable ASCII character except `=`. */
export function checkVariableName(name: string): string[] {
  if (/^[ -<>-~]+$/.test(name)) return [];
  const rule = "a valid environment variable name must consist only of printable ASCII characters other than '='";
  return [
    `${rule} (e.g. 'my.env-name',  or 'MY_ENV.NAME',  or 'MyEnvName1', regex used for validation is '^[ -<>-~]+$')`,
  ];
}

export function validateEnvironment(container: Field<Pick<Container, 'env' | 'envFrom'>>): void {
  for (const variable of container.at('env').items()) {
    variable.at('name').mandatory(checkVariableName);
    if (variable.value.valueFrom) validateSource(variable);
  }
  for (const source of container.at('envFrom').items()) validateSourceOfMany(source, container.at('envFrom'));
}

const ONE_ONLY = 'may not have more than one field specified at a time';

/** @param whole list of all sources, for which Kubernetes reports some errors */
function validateSourceOfMany(source: Field<EnvFromSource>, whole: Field): void {
  source.at('prefix').optional(checkVariableName);
  const [given, other] = (['configMapRef', 'secretRef'] as const).filter((field) => source.value[field]);
  if (other !== undefined) whole.invalid(ONE_ONLY, '');
  else if (given === undefined) whole.invalid('must specify one of: `configMapRef` or `secretRef`', '');
  else source.at(given).at('name').mandatory(checkDnsSubdomain);
}

function validateSource(variable: Field<EnvVar>): void {
  const source = variable.at('valueFrom');
  const given = Object.values(source.value ?? {}).filter((value) => value !== undefined);
  if (given.length === 0) {
    source.invalid('must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef` or `secretKeyRef`', '');
  } else if (variable.value.value) source.invalid('may not be specified when `value` is not empty', '');
  else if (given.length > 1) source.invalid(ONE_ONLY, '');
  if (source.value?.fieldRef) validateFieldRef(source.at('fieldRef'), FIELD_PATHS);
  if (source.value?.resourceFieldRef) validateResourceRef(source.at('resourceFieldRef'));
  for (const field of ['configMapKeyRef', 'secretKeyRef'] as const) {
    if (!source.value?.[field]) continue;
    source.at(field).at('name').matches(checkDnsSubdomain);
    source.at(field).at('key').mandatory(checkConfigKey);
  }
}

/** Validates a field of a downwardAPI volume, which may also be all labels or annotations. */
export function validateVolumeFieldRef(ref: Field<ObjectFieldSelector | undefined>): void {
  validateFieldRef(ref, VOLUME_FIELD_PATHS);
}

function validateFieldRef(ref: Field<ObjectFieldSelector | undefined>, known: readonly string[]): void {
  const { apiVersion, fieldPath = '' } = ref.value ?? {};
  const path = ref.at('fieldPath');
  const subscript = /^(metadata\.(?:labels|annotations))\['(.*)'\]$/.exec(fieldPath);
  const why = 'error converting fieldPath:';
  if (!apiVersion) ref.at('apiVersion').required();
  else if (fieldPath === '') path.required();
  else if (subscript !== null) {
    const [, map, key = ''] = subscript;
    for (const e of checkQualifiedName(map === 'metadata.annotations' ? key.toLowerCase() : key)) path.invalid(e);
  } else if (apiVersion !== 'v1') path.invalid(`${why} unsupported pod version: ${apiVersion}`);
  else if (!POD_FIELDS.includes(fieldPath)) path.invalid(`${why} field label not supported: ${fieldPath}`);
  else path.oneOf(known);
}

const DIVISORS: Readonly<Record<string, readonly string[]>> = {
  cpu: ['1m', '1'],
  memory: ['1', '1k', '1M', '1G', '1T', '1P', '1E', '1Ki', '1Mi', '1Gi', '1Ti', '1Pi', '1Ei'],
};

export function validateResourceRef(ref: Field<ResourceFieldSelector | undefined>): void {
  const { resource = '', divisor = '0' } = ref.value ?? {};
  if (resource === '') return ref.at('resource').required();
  if (!RESOURCE.test(resource)) return ref.at('resource').notSupported(RESOURCES);
  const name = resource.endsWith('.cpu') ? 'cpu' : 'memory';
  const divisors = DIVISORS[name]!;
  if (nanosOf(divisor) === 0n || divisors.includes(divisor)) return;
  const list = `${divisors.slice(0, -1).join(', ')} and ${divisors.at(-1)}`;
  ref.at('divisor').invalid(`only divisor's values ${list} are supported with the ${name} resource`, resource);
}
