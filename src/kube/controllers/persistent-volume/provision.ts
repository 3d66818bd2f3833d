/** Provisions volumes as directories of the nodes that Keel runs itself. Machines with a kubelet get none. */
import { given } from '../../../base/util/objects/given.js';
import { trimEnd } from '../../../base/util/text/trim-end.js';
import type {
  Node,
  NodeSelectorTerm,
  PersistentVolume,
  PersistentVolumeClaim,
  StorageClass,
} from '../../api/api-types.js';
import { hasCondition } from '../../api/conditions.js';
import {
  isOwnNode,
  isProcessNode,
  MACHINE_LABEL,
  NODE_SERVER,
  ON_ANY_OWN_NODE,
  OWN_PROVISIONER,
  onMachine,
} from '../../api/own-nodes.js';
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
): NodeSelectorTerm[] | undefined {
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
  const processes = own.filter(isProcessNode);
  const chosen = processes.find((node) => hasCondition(node, 'Ready')) ?? processes[0];
  if (chosen === undefined) return ON_ANY_OWN_NODE;
  const machine = chosen.metadata.labels?.[MACHINE_LABEL];
  if (machine !== undefined) return onMachine(machine);
  // During an upgrade a node may lack the label. The process nodes of one server share its disk.
  const serverOf = ({ metadata }: Node) => metadata.annotations?.[NODE_SERVER];
  return onNodes(processes.filter((node) => serverOf(node) === serverOf(chosen)));
}

function onNodes(nodes: readonly Node[]): NodeSelectorTerm[] {
  const values = nodes.map(({ metadata }) => metadata.labels?.[HOSTNAME] ?? '');
  return [{ matchExpressions: [{ key: HOSTNAME, operator: 'In', values }] }];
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
  place: NodeSelectorTerm[],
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
      nodeAffinity: { required: { nodeSelectorTerms: place } },
    },
  };
}
