/**
 * Checks the content of a node's writes: it may change only itself and the pods on it. The Node authorizer decides
 * which requests it may make at all. Source: Kubernetes NodeRestriction.
 */
import { isDeepStrictEqual } from 'node:util';
import { forbidden, notFound } from '../../api/api-error.js';
import type { CertificateSigningRequest, Pod, Volume } from '../../api/api-types.js';
import type { KubeObject, OwnerReference } from '../../api/object.js';
import { nodeOf } from '../authn/index.js';
import type { Authorizer } from '../authz/authorizer.js';
import { NODE_LEASES } from '../authz/node.js';
import { referencesIn } from '../authz/pod-references.js';
import { certificateRequestOf } from '../kinds/certificates/certificate-signing-request.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import { noteAddresses, UNVERIFIED_ADDRESSES } from './node-addresses.js';
import { NodeCredentials } from './node-credentials.js';
import { isMirror } from './pod.js';

/** Reason of a refusal; null if allowed. */
type Refusal = string | null;
type Labels = Readonly<Record<string, string>>;

/** Labels in Kubernetes' own domains that a kubelet may set on its node, beside all labels in KUBELET_DOMAINS. */
const KUBELET_LABELS = new Set([
  'kubernetes.io/hostname',
  'kubernetes.io/os',
  'kubernetes.io/arch',
  'beta.kubernetes.io/os',
  'beta.kubernetes.io/arch',
  'beta.kubernetes.io/instance-type',
  'failure-domain.beta.kubernetes.io/zone',
  'failure-domain.beta.kubernetes.io/region',
  'topology.kubernetes.io/zone',
  'topology.kubernetes.io/region',
]);
const KUBELET_DOMAINS = ['kubelet.kubernetes.io', 'node.kubernetes.io'];
const RESTRICTED_DOMAIN = 'node-restriction.kubernetes.io';
const KUBELET_SIGNERS = ['kubernetes.io/kube-apiserver-client-kubelet', 'kubernetes.io/kubelet-serving'];
/** Fields of a claim's status that a kubelet writes after resizing its volume. */
const RESIZED = ['allocatedResourceStatuses', 'allocatedResources', 'capacity', 'conditions'];
/** Fields of a pod's status that name its resource claims, which the node may then read. */
const CLAIM_STATUSES = {
  resourceClaimStatuses: 'resource claim statuses',
  extendedResourceClaimStatus: 'extended resource claim status',
};
/** Types of volumes, and of sources in projected volumes, with the objects that the node would have to read for them. */
const VOLUME_REFERENCES = Object.entries({
  csi: 'csidrivers (via CSI volumes)',
  glusterfs: 'endpoints (via glusterFS volumes)',
  persistentVolumeClaim: 'persistentvolumeclaims',
  ephemeral: 'persistentvolumeclaims (via ephemeral volumes)',
  serviceAccountToken: 'serviceaccounts (via projected volumes)',
  clusterTrustBundle: 'clustertrustbundles',
  podCertificate: 'podcertificates',
});

export class NodeRestriction implements AdmissionPlugin {
  readonly name = 'NodeRestriction';
  readonly #objects: ObjectReader;
  readonly #credentials: NodeCredentials;

  constructor(objects: ObjectReader, authorizer: Pick<Authorizer, 'authorize'>) {
    this.#objects = objects;
    this.#credentials = new NodeCredentials(objects, authorizer);
  }

  async admit(request: AdmissionRequest): Promise<void> {
    const { kind, user } = request;
    // As in Kubernetes, a forbidden write gets a 403 even if it is invalid too. `validate` judges the final object.
    await this.validate(request);
    if (kind.plural === 'nodes' && kind.group === '' && nodeOf(user) !== null)
      await noteAddresses(request, this.#objects);
  }

  async validate(request: AdmissionRequest): Promise<void> {
    const node = nodeOf(request.user);
    if (node === null) return;
    const unknown = `could not determine node from user "${request.user.username}"`;
    const why = node === '' ? unknown : await this.#judge(node, request);
    if (why !== null) throw forbidden(request.kind, nameOf(request), why);
  }

  async #judge(node: string, request: AdmissionRequest): Promise<Refusal> {
    const { kind, subresource, operation } = request;
    const name = nameOf(request);
    switch (`${kind.group}/${kind.plural}`) {
      case '/pods':
        if (subresource === '') return this.#judgePod(node, request);
        if (subresource === 'status') return judgePodStatus(node, request);
        if (subresource === 'eviction') return this.#judgeEviction(node, request);
        return `unexpected pod subresource "${subresource}", only 'status' and 'eviction' are allowed`;
      case '/nodes':
        return judgeNode(node, name, request);
      case '/persistentvolumeclaims':
        return subresource === 'status' ? judgeClaimStatus(node, request) : 'may only update PVC status';
      case '/serviceaccounts':
        return operation === 'CREATE' && subresource === 'token' ? this.#credentials.judgeToken(node, request) : null;
      case 'certificates.k8s.io/podcertificaterequests':
        return this.#credentials.judgeCertificate(node, request);
      case 'coordination.k8s.io/leases':
        if (request.namespace !== NODE_LEASES) return `can only access leases in the "${NODE_LEASES}" system namespace`;
        return name === node ? null : 'can only access node lease with the same name as the requesting node';
      case 'storage.k8s.io/csinodes':
        return name === node ? null : 'can only access CSINode with the same name as the requesting node';
      case 'certificates.k8s.io/certificatesigningrequests':
        return operation === 'CREATE' ? judgeSigningRequest(node, request.object as CertificateSigningRequest) : null;
      case 'resource.k8s.io/resourceslices':
        // An update cannot change the node of a slice, and the Node authorizer has checked the old one.
        if (operation === 'UPDATE' || (request.oldObject ?? request.object)?.spec?.nodeName === node) return null;
        return `can only ${operation.toLowerCase()} ResourceSlice with the same NodeName as the requesting node`;
      default:
        return null;
    }
  }

  async #judgePod(node: string, { operation, object, oldObject }: AdmissionRequest): Promise<Refusal> {
    if (operation === 'CREATE') return this.#judgeNewPod(node, object!);
    if (operation !== 'DELETE') {
      return `unexpected operation "${operation}", node "${node}" can only create and delete mirror pods`;
    }
    if (oldObject?.spec?.nodeName === node) return null;
    return `node "${node}" can only delete pods with spec.nodeName set to itself`;
  }

  async #judgeNewPod(node: string, pod: KubeObject): Promise<Refusal> {
    const { metadata, spec = {} } = pod;
    if (!isMirror(pod)) {
      return `pod does not have "kubernetes.io/config.mirror" annotation, node "${node}" can only create mirror pods`;
    }
    const only = `node "${node}" can only create pods with`;
    if (spec.nodeName !== node) return `${only} spec.nodeName set to itself`;
    const owners: readonly OwnerReference[] = metadata.ownerReferences ?? [];
    if (owners.length > 1) return `${only} a single owner reference set to itself`;
    const [owner] = owners;
    if (owner?.apiVersion !== 'v1' || owner.kind !== 'Node' || owner.name !== node) {
      return `${only} an owner reference set to itself`;
    }
    if (owner.controller !== true) return `${only} a controller owner reference set to itself`;
    if (owner.blockOwnerDeletion === true) {
      return `node "${node}" must not set blockOwnerDeletion on an owner reference`;
    }
    const known = await this.#objects.get('', 'nodes', '', node);
    if (known === null) throw notFound({ group: '', plural: 'nodes' }, node);
    if (owner.uid !== known.metadata.uid) {
      return `node ${node} UID mismatch: expected ${owner.uid} got ${known.metadata.uid}`;
    }
    const what = referenceOf(pod as Pod);
    return what === null ? null : `node "${node}" can not create pods that reference ${what}`;
  }

  async #judgeEviction(node: string, { namespace, name }: AdmissionRequest): Promise<Refusal> {
    const pod = await this.#objects.get('', 'pods', namespace, name);
    if (pod === null) throw notFound({ group: '', plural: 'pods' }, name);
    return pod.spec?.nodeName === node ? null : `node ${node} can only evict pods with spec.nodeName set to itself`;
  }
}

/** On create the name may only be in the object's metadata. */
function nameOf({ name, object }: AdmissionRequest): string {
  return name || (object?.metadata?.name ?? '');
}

/**
 * Returns the first kind of object that the pod refers to, or null. A node could read what its mirror pods refer to.
 */
function referenceOf({ spec }: Pod): string | null {
  if (spec.serviceAccountName) return 'serviceaccounts';
  for (const { plural } of referencesIn(spec)) return plural;
  if (spec.resourceClaims?.length) return 'resourceclaims';
  const sourcesOf = (volume: Volume): object[] => (volume.projected ? (volume.projected.sources ?? []) : [volume]);
  for (const source of (spec.volumes ?? []).flatMap(sourcesOf)) {
    for (const [type, what] of VOLUME_REFERENCES) if (type in source) return what;
    if (Object.keys(source).length === 0) return 'an unknown source of a projected volume';
  }
  return null;
}

function judgePodStatus(node: string, { operation, object, oldObject }: AdmissionRequest): Refusal {
  if (operation !== 'UPDATE') return `unexpected operation "${operation}"`;
  if (oldObject?.spec?.nodeName !== node) {
    return `node "${node}" can only update pod status for pods with spec.nodeName set to itself`;
  }
  const same = isDeepStrictEqual(object?.metadata.labels ?? {}, oldObject.metadata.labels ?? {});
  if (!same) return `node "${node}" cannot update labels through pod status`;
  for (const [field, what] of Object.entries(CLAIM_STATUSES)) {
    if (!isDeepStrictEqual(object?.status?.[field] ?? [], oldObject.status?.[field] ?? []))
      return `node "${node}" cannot update ${what}`;
  }
  return null;
}

function judgeNode(node: string, name: string, { operation, object, oldObject }: AdmissionRequest): Refusal {
  if (name !== node) return `node "${node}" is not allowed to modify node "${name}"`;
  if (object === null) return null;
  const labels: Labels = object.metadata.labels ?? {};
  // Keel's annotations decide where the server sends requests for the node.
  const [now, before] = [object.metadata.annotations ?? {}, oldObject?.metadata.annotations ?? {}];
  const ours = Object.keys({ ...before, ...now }).find(
    (key) => key.startsWith('node.keel/') && key !== UNVERIFIED_ADDRESSES && now[key] !== before[key],
  );
  if (ours !== undefined) return `node "${node}" is not allowed to modify the annotation ${ours}`;
  if (operation === 'CREATE') {
    const bad = forbiddenLabels(labels, {});
    return bad === '' ? null : `node "${node}" is not allowed to set the following labels: ${bad}`;
  }
  // Taints and labels attract pods to the node. An owner that does not exist would make the garbage collector delete
  // it.
  if (!isDeepStrictEqual(object.spec?.taints ?? [], oldObject?.spec?.taints ?? [])) {
    return `node "${node}" is not allowed to modify taints`;
  }
  if (!isDeepStrictEqual(object.metadata.ownerReferences ?? [], oldObject?.metadata.ownerReferences ?? [])) {
    return `node "${node}" is not allowed to modify ownerReferences`;
  }
  const bad = forbiddenLabels(labels, oldObject?.metadata.labels ?? {});
  return bad === '' ? null : `is not allowed to modify labels: ${bad}`;
}

function judgeSigningRequest(node: string, request: CertificateSigningRequest): Refusal {
  if (!KUBELET_SIGNERS.includes(request.spec?.signerName)) return null;
  const own = `system:node:${node}`;
  try {
    if (isDeepStrictEqual(certificateRequestOf(request).commonNames, [own])) return null;
  } catch (err) {
    return `unable to parse csr: ${(err as Error).message}`;
  }
  return `can only create a node CSR with CN=${own}`;
}

/** Lists changed labels that a kubelet may not set. */
function forbiddenLabels(labels: Labels, old: Labels): string {
  const changed = Object.keys({ ...old, ...labels }).filter((key) => labels[key] !== old[key]);
  return changed.filter(isForbidden).sort().join(', ');
}

function isForbidden(label: string): boolean {
  const domain = label.includes('/') ? label.slice(0, label.indexOf('/')) : '';
  const below = (parent: string) => domain === parent || domain.endsWith(`.${parent}`);
  if (below(RESTRICTED_DOMAIN)) return true;
  return (below('kubernetes.io') || below('k8s.io')) && !KUBELET_LABELS.has(label) && !KUBELET_DOMAINS.some(below);
}

function judgeClaimStatus(node: string, { operation, object, oldObject }: AdmissionRequest): Refusal {
  if (operation !== 'UPDATE') return `unexpected operation "${operation}"`;
  if (isDeepStrictEqual(withoutResize(object), withoutResize(oldObject))) return null;
  return `node "${node}" is not allowed to update fields other than status.capacity and status.conditions`;
}

function withoutResize(claim: KubeObject | null): unknown {
  const { managedFields: _m, resourceVersion: _r, ...metadata } = claim?.metadata ?? {};
  const status = Object.entries(claim?.status ?? {}).filter(([field]) => !RESIZED.includes(field));
  return { ...claim, metadata, status: Object.fromEntries(status) };
}
