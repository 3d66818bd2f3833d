/** Validates a pod's volumes: exactly one source each, and the source itself. */

import type {
  DownwardAPIVolumeFile,
  KeyToPath,
  PersistentVolumeClaimTemplate,
  ProjectedVolumeSource,
  Volume,
  VolumeProjection,
} from '../../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain, validateAnnotations, validateLabels } from '../../../../api/names.js';
import type { Field } from '../../field.js';
import type { Rules } from '../../field-rules.js';
import { each, exactlyOne, ifSet, mandatory, mandatoryOneOf, REQUIRED, struct } from '../../field-rules.js';
import { checkFilePath, checkLocalPath } from '../../local-path.js';
import { nanosOf } from '../../quantities.js';
import { validateClaimSpec } from '../volume-claim-rules.js';
import {
  hasLongPortal,
  ISCSI,
  LONG_PORTAL,
  MISSPELLED,
  NAMED_SECRET,
  PERSISTENT_SOURCES,
  STORAGE_OS,
  validateDriverName,
} from '../volume-sources.js';
import {
  CERTIFICATE_PATHS,
  validateBundleProjection,
  validateCertificateProjection,
} from './certificate-projections.js';
import { validateResourceRef, validateVolumeFieldRef } from './environment-validation.js';

const MODE_MAX = 0o777;
const TOKEN_SECONDS_MIN = 600;

/** The valid volumes of a pod by name, for mounts. */
export type Volumes = ReadonlyMap<string, Volume>;

/** @param podName absent in templates. Claims of ephemeral volumes are named after it */
export function validateVolumes(volumes: Field<Volume[] | undefined>, podName?: string): Volumes {
  const good = new Map<string, Volume>();
  const claims = new Set(volumes.value?.filter(({ ephemeral }) => ephemeral).map(({ name }) => `${podName}-${name}`));
  for (const volume of volumes.items()) {
    const { errorCount } = volume;
    const { ephemeral, iscsi, persistentVolumeClaim } = volume.value;
    const name = volume.at('name');
    validateSource(volume);
    if (hasLongPortal(name.value, iscsi)) name.invalid(LONG_PORTAL);
    if (ephemeral && podName && name.value) {
      const claim = `${podName}-${name.value}`;
      for (const why of checkDnsSubdomain(claim)) name.invalid(`PVC name ${JSON.stringify(claim)}: ${why}`);
    }
    name.mandatory(checkDnsLabel);
    if (good.has(name.value)) name.duplicate();
    if (volume.errorCount === errorCount) good.set(name.value, volume.value);
    if (podName && persistentVolumeClaim && claims.has(persistentVolumeClaim.claimName)) {
      const why = 'must not reference a PVC that gets created for an ephemeral volume';
      volume.at('persistentVolumeClaim').at('claimName').invalid(why);
    }
  }
  return good;
}

function validateMode(mode: Field<number | undefined>): void {
  if (mode.value === undefined || (mode.value >= 0 && mode.value <= MODE_MAX)) return;
  mode.invalid('must be a number between 0 and 0777 (octal), both inclusive');
}

const FILE = { path: mandatory(checkFilePath), mode: validateMode };
const KEYS = each(struct<KeyToPath>({ key: REQUIRED, ...FILE }));

const DOWNWARD_FILE = struct<DownwardAPIVolumeFile>(FILE, (file) => {
  const { fieldRef, resourceFieldRef } = file.value;
  if (fieldRef) validateVolumeFieldRef(file.at('fieldRef'));
  else if (resourceFieldRef) validateResourceRef(file.at('resourceFieldRef'), true);
  else file.required('one of fieldRef and resourceFieldRef is required');
  if (fieldRef && resourceFieldRef) {
    file.invalid('fieldRef and resourceFieldRef can not be specified simultaneously', 'resource');
  }
});

/** Kubernetes reports the errors of an item at the source. */
function validateDownward(source: Field<{ items?: DownwardAPIVolumeFile[] }>): void {
  for (const file of source.value.items ?? []) DOWNWARD_FILE(source.with(file));
}

const PROJECTION = struct<VolumeProjection>({
  secret: struct({ name: REQUIRED, items: KEYS }),
  configMap: struct({ name: REQUIRED, items: KEYS }),
  downwardAPI: ifSet(validateDownward),
  clusterTrustBundle: ifSet(validateBundleProjection),
  podCertificate: ifSet(validateCertificateProjection),
  serviceAccountToken: struct({
    expirationSeconds(seconds) {
      if (seconds.value! < TOKEN_SECONDS_MIN) seconds.invalid('may not specify a duration less than 10 minutes');
      if (seconds.value! > 2 ** 32) seconds.invalid('may not specify a duration larger than 2^32 seconds');
    },
  }),
});

function validateProjections(projected: Field<ProjectedVolumeSource>): void {
  const paths = new Set<string>();
  const take = (path = '', shown = path) => {
    if (paths.has(path)) projected.invalid('conflicting duplicate paths', shown);
    if (path) paths.add(path);
  };
  for (const projection of projected.at('sources').items()) {
    PROJECTION(projection);
    const { secret, configMap, downwardAPI, serviceAccountToken, clusterTrustBundle, podCertificate } =
      projection.value;
    for (const source of [secret, configMap, downwardAPI] as const) {
      for (const { path } of source?.items ?? []) take(path, (source as typeof secret)?.name);
    }
    take(clusterTrustBundle?.path);
    for (const name of CERTIFICATE_PATHS) take(podCertificate?.[name]);
    if (serviceAccountToken) FILE.path(projected.below('path', serviceAccountToken.path));
    if (Object.keys(projection.value).length > 1) {
      projection.forbidden('may not specify more than 1 volume type per source');
    }
  }
}

const CLAIM_TEMPLATE = struct<PersistentVolumeClaimTemplate>({
  metadata(metadata) {
    const { labels: _, annotations: __, ...others } = metadata.value;
    metadata.at('annotations').run(validateAnnotations);
    metadata.at('labels').run(validateLabels);
    for (const [name, value] of Object.entries(others)) {
      if (value !== null) metadata.below(name === 'uid' ? 'uID' : name, value).forbidden('cannot be set');
    }
  },
  spec: validateClaimSpec,
});

/** The sources of pods differ from those of PersistentVolumes only in lacking fields. */
const shared = PERSISTENT_SOURCES as Required<Rules<Volume>>;

/** In the order in which Kubernetes looks for the source. */
const SOURCES: Rules<Volume> = {
  emptyDir: struct({
    sizeLimit(limit) {
      if (nanosOf(limit.value) < 0n) limit.forbidden('SizeLimit field must be a valid resource quantity');
    },
  }),
  hostPath: shared.hostPath,
  gitRepo: struct({ repository: REQUIRED, directory: (directory) => directory.optional(checkLocalPath) }),
  gcePersistentDisk: shared.gcePersistentDisk,
  awsElasticBlockStore: shared.awsElasticBlockStore,
  secret: struct({ secretName: REQUIRED, defaultMode: validateMode, items: KEYS }),
  nfs: shared.nfs,
  iscsi: ISCSI,
  glusterfs: shared.glusterfs,
  flocker: shared.flocker,
  persistentVolumeClaim: struct({ claimName: REQUIRED }),
  rbd: shared.rbd,
  cinder: struct({ volumeID: REQUIRED, secretRef: NAMED_SECRET }),
  cephfs: shared.cephfs,
  quobyte: shared.quobyte,
  downwardAPI: struct({ defaultMode: validateMode }, validateDownward),
  fc: shared.fc,
  flexVolume: shared.flexVolume,
  configMap: struct({ name: REQUIRED, defaultMode: validateMode, items: KEYS }),
  azureFile: shared.azureFile,
  vsphereVolume: shared.vsphereVolume,
  photonPersistentDisk: shared.photonPersistentDisk,
  portworxVolume: shared.portworxVolume,
  azureDisk: shared.azureDisk,
  storageos: struct({ ...STORAGE_OS, secretRef: NAMED_SECRET }),
  projected: struct({ defaultMode: validateMode }, validateProjections),
  scaleIO: shared.scaleIO,
  csi: struct({ driver: validateDriverName, nodePublishSecretRef: NAMED_SECRET }, (source) =>
    source.below('name', source.value.nodePublishSecretRef?.name).optional(checkDnsSubdomain),
  ),
  ephemeral: struct({
    volumeClaimTemplate: (template) => (template.value ? CLAIM_TEMPLATE(template) : template.required()),
  }),
  image: struct({ reference: REQUIRED, pullPolicy: mandatoryOneOf('Always', 'IfNotPresent', 'Never') }),
};
const validateSource = exactlyOne(SOURCES, 'volume type', MISSPELLED);
