/** Rules of the sources of volumes: of those that pods and PersistentVolumes share, and of the latter's own. */
import type {
  AzureDiskVolumeSource,
  FCVolumeSource,
  FlockerVolumeSource,
  ISCSIVolumeSource,
  PersistentVolumeSpec,
  QuobyteVolumeSource,
  SecretReference,
  StorageOSVolumeSource,
} from '../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain } from '../../../api/names.js';
import type { Field } from '../field.js';
import type { Rule, Rules } from '../field-rules.js';
import {
  all,
  ifSet,
  inRange,
  mandatory,
  matches,
  NOT_EMPTY,
  oneOf,
  optional,
  REQUIRED,
  struct,
} from '../field-rules.js';
import { checkNoBacksteps } from '../local-path.js';

export const SECOND_SOURCE = 'may not specify more than 1 volume type';
export const LONG_PORTAL =
  'Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters if iscsi.initiatorName is specified.';
const DRIVER_LENGTH_MAX = 63;
const TENANT_LENGTH_MAX = 64;
const BYTE = inRange(0, 255);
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

export function hasLongPortal(volumeName: string, iscsi: ISCSIVolumeSource | undefined): boolean {
  return iscsi?.initiatorName !== undefined && Buffer.byteLength(`${volumeName}:${iscsi.targetPortal}`) > 64;
}

/** Zero means the whole disk. */
const PARTITION: Rule<number | undefined> = (partition) => {
  if (partition.value) partition.inRange(1, 255);
};

function checkIscsiName(name: string): string[] {
  if (!/^(iqn|eui|naa)/.test(name)) return ['must be valid format starting with iqn, eui, or naa'];
  const form = /^(iqn\.\d{4}-\d{2}\.[-.a-zA-Z0-9]+:[^,;*&$|\s]+|eui.[a-zA-Z0-9]{16}|naa.[a-zA-Z0-9]{32})$/;
  return form.test(name) ? [] : ['must be valid format'];
}

export const ISCSI = struct<ISCSIVolumeSource>(
  {
    targetPortal: REQUIRED,
    iqn: mandatory(checkIscsiName),
    lun: BYTE,
    initiatorName: ifSet((name) => name.named('initiatorname').matches(checkIscsiName)),
  },
  (source) => {
    const { chapAuthDiscovery, chapAuthSession, secretRef } = source.value;
    if ((chapAuthDiscovery || chapAuthSession) && !secretRef) source.at('secretRef').required();
  },
);

function validateFibreChannel(source: Field<FCVolumeSource>): void {
  const { targetWWNs, wwids, lun } = source.value;
  const targets = source.at('targetWWNs');
  if (!targetWWNs?.length) return wwids?.length ? undefined : targets.required(FC_NEITHER);
  if (wwids?.length) targets.invalid('targetWWNs and wwids can not be specified simultaneously');
  if (lun === undefined) source.at('lun').required('lun is required if targetWWNs is specified');
  BYTE(source.at('lun'));
}
const FC_NEITHER = 'must specify either targetWWNs or wwids, but not both';

function validateFlocker(source: Field<FlockerVolumeSource>): void {
  const { datasetName, datasetUUID } = source.value;
  if (!datasetName && !datasetUUID) source.required('one of datasetName and datasetUUID is required');
  if (datasetName && datasetUUID) {
    source.invalid('datasetName and datasetUUID can not be specified simultaneously', 'resource');
  }
  if (datasetName?.includes('/')) source.at('datasetName').invalid("must not contain '/'");
}

function validateRegistry(source: Field<QuobyteVolumeSource>): void {
  const { registry, tenant = '' } = source.value;
  const why = 'must be a host:port pair or multiple pairs separated by commas';
  if (!registry) source.at('registry').required(why);
  else if (Buffer.byteLength(tenant) > TENANT_LENGTH_MAX) {
    source.at('tenant').required(`must be a UUID and may not exceed a length of ${TENANT_LENGTH_MAX} characters`);
  } else if (!registry.split(',').every((pair) => /^(\[[^[\]]*\]|[^:[\]]*):[^:[\]]*$/.test(pair))) {
    source.at('registry').invalid(why);
  }
}

function validateDiskUri(source: Field<AzureDiskVolumeSource>): void {
  const form =
    source.value.kind === 'Managed'
      ? '/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/{disk-id}'
      : 'https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd';
  if (!source.value.diskURI.startsWith(form.slice(0, form.indexOf('{')))) source.at('diskURI').notSupported([form]);
}

function validateFlexOptions(options: Field<Record<string, string> | undefined>): void {
  for (const [name, option] of options.entries()) {
    if (!/(^|\.)(kubernetes|k8s)\.io$/i.test(name.split('/')[0]!)) continue;
    option.invalid('kubernetes.io and k8s.io namespaces are reserved', name);
  }
}

export function validateDriverName(name: Field<string | undefined>): void {
  if (!name.value) return name.required();
  if (Buffer.byteLength(name.value) > DRIVER_LENGTH_MAX) name.tooLong(DRIVER_LENGTH_MAX);
  name.matches((text) => checkDnsSubdomain(text.toLowerCase()));
}

export const NAMED_SECRET = struct<{ name?: string }>({ name: REQUIRED });
const PLACED_SECRET = struct<SecretReference>({ name: REQUIRED, namespace: REQUIRED });
const CSI_SECRET = struct<SecretReference>({
  name: mandatory(checkDnsSubdomain),
  namespace: mandatory(checkDnsLabel),
});
export const STORAGE_OS: Rules<StorageOSVolumeSource> = {
  volumeName: mandatory(checkDnsLabel),
  volumeNamespace: optional(checkDnsLabel),
};

/** In the order in which Kubernetes looks for the source of a PersistentVolume. */
export const PERSISTENT_SOURCES: Rules<PersistentVolumeSpec> = {
  hostPath: struct({ path: mandatory(checkNoBacksteps) }, (source) => {
    if (source.value.path) source.at('type').oneOf(HOST_PATH_TYPES);
  }),
  gcePersistentDisk: (source) =>
    struct<{ pdName: string; partition?: number }>({ pdName: REQUIRED, partition: PARTITION })(
      source.named('persistentDisk'),
    ),
  awsElasticBlockStore: struct({ volumeID: REQUIRED, partition: PARTITION }),
  glusterfs: struct({ endpoints: REQUIRED, path: REQUIRED, endpointsNamespace: ifSet(matches(checkDnsLabel)) }),
  flocker: ifSet(validateFlocker),
  nfs: struct({
    server: REQUIRED,
    path: all(
      REQUIRED,
      matches((path) => (path.startsWith('/') ? [] : ['must be an absolute path'])),
    ),
  }),
  rbd: struct({ monitors: NOT_EMPTY, image: REQUIRED }),
  quobyte: struct({ volume: REQUIRED }, validateRegistry),
  cephfs: struct({ monitors: NOT_EMPTY }),
  iscsi: all(ISCSI, struct<ISCSIVolumeSource>({ secretRef: NAMED_SECRET })),
  cinder: struct({ volumeID: REQUIRED, secretRef: PLACED_SECRET }),
  fc: ifSet(validateFibreChannel),
  flexVolume: struct({ driver: REQUIRED, options: validateFlexOptions }),
  azureFile: struct({ secretName: REQUIRED, shareName: REQUIRED, secretNamespace: ifSet(REQUIRED) }),
  vsphereVolume: struct({ volumePath: REQUIRED }),
  photonPersistentDisk: struct({ pdID: REQUIRED }),
  portworxVolume: struct({ volumeID: REQUIRED }),
  azureDisk: struct(
    {
      diskName: REQUIRED,
      diskURI: REQUIRED,
      cachingMode: oneOf('None', 'ReadOnly', 'ReadWrite'),
      kind: oneOf('Dedicated', 'Managed', 'Shared'),
    },
    validateDiskUri,
  ),
  scaleIO: struct({ gateway: REQUIRED, system: REQUIRED, volumeName: REQUIRED }),
  local: struct({ path: mandatory(checkNoBacksteps) }),
  storageos: struct({ ...STORAGE_OS, secretRef: PLACED_SECRET }),
  csi: struct({
    driver: validateDriverName,
    volumeHandle: REQUIRED,
    controllerPublishSecretRef: CSI_SECRET,
    controllerExpandSecretRef: CSI_SECRET,
    nodePublishSecretRef: CSI_SECRET,
    nodeExpandSecretRef: CSI_SECRET,
  }),
};

/** Kubernetes spells these sources in its own way when it refuses them as a second one. */
export const MISSPELLED: Readonly<Record<string, Rule<unknown>>> = {
  cephfs: (source) => source.named('cephFS').forbidden(SECOND_SOURCE),
  downwardAPI: (source) => source.named('downwarAPI').forbidden(SECOND_SOURCE),
};
