/** Validates a pod's volumes: exactly one source each, and the source itself. */
import type {
  DownwardAPIVolumeFile,
  HostPathVolumeSource,
  KeyToPath,
  NFSVolumeSource,
  PersistentVolumeSpec,
  ServiceAccountTokenProjection,
  Volume,
  VolumeProjection,
} from '../../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain } from '../../../../api/names.js';
import type { Field } from '../../field.js';
import { checkLocalPath, checkNoBacksteps } from '../../local-path.js';
import { nanosOf } from '../../quantities.js';
import type { Volumes } from './container-validation.js';
import { validateResourceRef, validateVolumeFieldRef } from './environment-validation.js';
import { volumeSources } from './pod-defaults.js';

const MODE_MAX = 0o777;
const TOKEN_SECONDS_MIN = 600;
const HOST_PATH_TYPES = [
  '',
  'BlockDevice',
  'CharDevice',
  'Directory',
  'DirectoryOrCreate',
  'File',
  'FileOrCreate',
  'Socket',
];

/** @returns the valid volumes by name, for mounts */
export function validateVolumes(volumes: Field<Volume[] | undefined>): Volumes {
  const good = new Map<string, Volume>();
  for (const volume of volumes.items()) {
    const { errorCount } = volume;
    const { name } = volume.value;
    validateSources(volume, volumeSources(volume.value), SOURCES);
    if (volumeSources(volume.value).length === 0) volume.required('must specify a volume type');
    volume.at('name').mandatory(checkDnsLabel);
    if (good.has(name)) volume.at('name').duplicate();
    if (volume.errorCount === errorCount) good.set(name, volume.value);
  }
  return good;
}

/** Checks of the fields of T. */
type Checks<T> = { readonly [K in keyof T]?: (source: Field<NonNullable<T[K]>>) => void };

/** Validates the only source of a volume. @param names fields that are sources */
export function validateSources<T>(holder: Field<T>, names: readonly string[], checks: Checks<T>): void {
  names.forEach((name, i) => {
    const source = holder.at(name as keyof NonNullable<T> & string);
    if (i > 0) source.forbidden('may not specify more than 1 volume type');
    // A source has the type that the check of its name takes.
    else (checks as Readonly<Record<string, (source: Field) => void>>)[name]?.(source);
  });
}

/** Requires fields of a source that has no other rules. */
function needs<K extends string>(...names: readonly K[]): (source: Field<Readonly<Record<K, string>>>) => void {
  return (source) => {
    for (const name of names) (source as Field<Readonly<Record<string, string>>>).at(name).mandatory();
  };
}

const needsMonitors = (source: Field<{ monitors: string[] }>) => source.at('monitors').notEmpty();

/** Sources that PersistentVolumes have too. */
export const COMMON_SOURCES = {
  awsElasticBlockStore: needs('volumeID'),
  azureDisk: needs('diskName', 'diskURI'),
  azureFile: needs('secretName', 'shareName'),
  cephfs: needsMonitors,
  cinder: needs('volumeID'),
  csi: (source: Field<{ driver: string }>) =>
    source.at('driver').mandatory((name) => checkDnsSubdomain(name.toLowerCase())),
  flexVolume: needs('driver'),
  gcePersistentDisk: needs('pdName'),
  glusterfs: needs('endpoints', 'path'),
  hostPath(source: Field<HostPathVolumeSource>) {
    source.at('path').mandatory(checkNoBacksteps);
    source.at('type').oneOf(HOST_PATH_TYPES);
  },
  iscsi: needs('targetPortal', 'iqn'),
  nfs(source: Field<NFSVolumeSource>) {
    source.at('server').mandatory();
    source.at('path').mandatory((path) => (path.startsWith('/') ? [] : ['must be an absolute path']));
  },
  portworxVolume: needs('volumeID'),
  rbd(source: Field<{ monitors: string[]; image: string }>) {
    needsMonitors(source);
    source.at('image').mandatory();
  },
  vsphereVolume: needs('volumePath'),
} satisfies Checks<Volume> & Checks<PersistentVolumeSpec>;

const SOURCES: Checks<Volume> = {
  ...COMMON_SOURCES,
  emptyDir(source) {
    const limit = source.at('sizeLimit');
    if (nanosOf(limit.value) < 0n) limit.forbidden('SizeLimit field must be a valid resource quantity');
  },
  secret(source) {
    source.at('secretName').mandatory();
    validateFiles(source);
  },
  configMap(source) {
    source.at('name').mandatory();
    validateFiles(source);
  },
  persistentVolumeClaim: needs('claimName'),
  downwardAPI(source) {
    validateMode(source.at('defaultMode'));
    validateDownward(source.at('items'));
  },
  projected(source) {
    validateMode(source.at('defaultMode'));
    for (const projection of source.at('sources').items()) {
      const names = Object.entries(projection.value).flatMap(([name, value]) => (value ? [name] : []));
      if (names.length === 0) projection.required('must specify a projected volume type');
      validateSources(projection, names, PROJECTIONS);
    }
  },
  ephemeral(source) {
    if (!source.value.volumeClaimTemplate) source.at('volumeClaimTemplate').required();
  },
};

const PROJECTIONS: Checks<VolumeProjection> = {
  secret(source) {
    source.at('name').mandatory();
    validateFiles(source);
  },
  configMap(source) {
    source.at('name').mandatory();
    validateFiles(source);
  },
  downwardAPI: (source) => validateDownward(source.at('items')),
  serviceAccountToken: validateToken,
  clusterTrustBundle: (source) => source.at('name').optional(checkDnsSubdomain),
};

function validateMode(mode: Field<number | undefined>): void {
  if (mode.value === undefined || (mode.value >= 0 && mode.value <= MODE_MAX)) return;
  mode.invalid('must be a number between 0 and 0777 (octal), both inclusive');
}

/** Validates the items of Secret and ConfigMap volumes. */
function validateFiles(source: Field<{ items?: KeyToPath[]; defaultMode?: number }>): void {
  validateMode(source.at('defaultMode'));
  for (const item of source.at('items').items()) {
    item.at('key').mandatory();
    item.at('path').mandatory(checkFilePath);
    validateMode(item.at('mode'));
  }
}

function checkFilePath(path: string): string[] {
  const errors = checkLocalPath(path);
  return errors.length === 0 && path.startsWith('..') ? ["must not start with '..'"] : errors;
}

function validateDownward(files: Field<DownwardAPIVolumeFile[] | undefined>): void {
  for (const file of files.items()) {
    file.at('path').mandatory(checkFilePath);
    validateMode(file.at('mode'));
    const { fieldRef, resourceFieldRef } = file.value;
    if (fieldRef) {
      validateVolumeFieldRef(file.at('fieldRef'));
      if (resourceFieldRef)
        file.invalid('fieldRef and resourceFieldRef can not be specified simultaneously', 'resource');
    } else if (resourceFieldRef) {
      const ref = file.at('resourceFieldRef');
      // Optional in variables, whose container is known.
      if (resourceFieldRef.containerName) validateResourceRef(ref);
      else ref.at('containerName').required();
    } else file.required('one of fieldRef and resourceFieldRef is required');
  }
}

function validateToken(token: Field<ServiceAccountTokenProjection>): void {
  token.at('path').mandatory(checkFilePath);
  const seconds = token.at('expirationSeconds');
  const { value = TOKEN_SECONDS_MIN } = seconds;
  if (value < TOKEN_SECONDS_MIN) seconds.invalid('may not specify a duration less than 10 minutes');
  if (value > 2 ** 32) seconds.invalid('may not specify a duration larger than 2^32 seconds');
}
