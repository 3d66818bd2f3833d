/** Provisions volumes as directories of the nodes that Keel runs itself. Machines with a kubelet get none. */
import { given } from '../../../base/util/objects/given.js';
import { trimEnd } from '../../../base/util/text/trim-end.js';
import type {
  Node,
  NodeSelectorRequirement,
  PersistentVolume,
  PersistentVolumeClaim,
  StorageClass,
} from '../../api/api-types.js';
import { isOwnNode, NODE_SERVER, OWN_PROVISIONER, RUNTIME_LABEL } from '../../api/own-nodes.js';
import type { Draft } from '../../kit/index.js';
import { PROVISIONED_BY, PROVISIONERS } from '../../kit/own-volumes.js';
import { BOUND_BY, claimReference, classOf, SELECTED_NODE, sizeOf } from '../../kit/volume-match.js';

const HOSTNAME = 'kubernetes.io/hostname';
/** Default parent directory of volumes. A class can set another with `parameters.path`. */
const FOLDER = '/var/lib/keel/volumes';

/** Returns the nodes that may use the claim's new volume, or undefined if Keel does not provision it. */
export function placeFor(
  claim: PersistentVolumeClaim,
  provisioner: string,
  nodes: readonly Node[],
): NodeSelectorRequirement[] | undefined {
  if (!PROVISIONERS.has(provisioner)) return undefined;
  const own = nodes.filter(isOwnNode);
  const selected = claim.metadata.annotations?.[SELECTED_NODE];
  if (selected !== undefined) {
    const node = own.find(({ metadata }) => metadata.name === selected);
    return node && onNodes([node]);
  }
  const isOurs =
    provisioner === OWN_PROVISIONER
      ? own.length > 0 || nodes.length === 0
      : own.length > 0 && own.length === nodes.length;
  if (!isOurs) return undefined;
  // The process nodes of one server share its disk. Those of another server may be on another machine.
  const machines = own.filter(({ metadata }) => metadata.labels?.[RUNTIME_LABEL] === 'process');
  const serverOf = (node: Node | undefined) => node?.metadata.annotations?.[NODE_SERVER];
  const first = machines.filter((node) => serverOf(node) === serverOf(machines[0]));
  return first.length < machines.length ? onNodes(first) : [{ key: RUNTIME_LABEL, operator: 'Exists' }];
}

function onNodes(nodes: readonly Node[]): NodeSelectorRequirement[] {
  return [{ key: HOSTNAME, operator: 'In', values: nodes.map(({ metadata }) => metadata.labels?.[HOSTNAME] ?? '') }];
}

/** Returns why an empty directory is not what the claim asks for, or undefined if it is. */
export function unsupportedBy({ spec }: PersistentVolumeClaim): string | undefined {
  if (spec.dataSource || spec.dataSourceRef) return 'Keel provisions empty volumes only: remove the dataSource';
  return spec.selector ? 'Keel provisions volumes without labels: remove the selector' : undefined;
}

/** Makes the volume for a claim. Its name contains the claim's uid, so that a retry cannot create a second volume. */
export function volumeFor(
  claim: PersistentVolumeClaim,
  storageClass: StorageClass,
  place: NodeSelectorRequirement[],
): Draft<PersistentVolume> {
  const name = `pvc-${claim.metadata.uid}`;
  const { provisioner, reclaimPolicy = 'Delete', mountOptions, parameters } = storageClass;
  const path = `${trimEnd(String(parameters?.path ?? FOLDER), '/')}/${name}`;
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name, annotations: { [PROVISIONED_BY]: provisioner, [BOUND_BY]: 'yes' } },
    spec: {
      capacity: { storage: sizeOf(claim) },
      accessModes: [...(claim.spec.accessModes ?? [])],
      persistentVolumeReclaimPolicy: reclaimPolicy,
      storageClassName: classOf(claim),
      volumeMode: claim.spec.volumeMode ?? 'Filesystem',
      ...given({ mountOptions, volumeAttributesClassName: claim.spec.volumeAttributesClassName || undefined }),
      claimRef: claimReference(claim),
      hostPath: { path, type: 'DirectoryOrCreate' },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: place }] } },
    },
  };
}
