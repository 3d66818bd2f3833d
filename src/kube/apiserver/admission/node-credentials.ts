/** The part of NodeRestriction that decides which tokens and certificates a node gets for its pods. */
import { notFound } from '../../api/api-error.js';
import type { Pod, Volume } from '../../api/api-types.js';
import type { KubeObject } from '../../api/object.js';
import { claimNameOf } from '../../api/pod-claims.js';
import { permission } from '../../api/request.js';
import type { Authorizer } from '../authz/authorizer.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionRequest } from '../rest/admission.js';
import { isMirror } from './pod.js';

/** Reason of a refusal; null if allowed. */
type Refusal = string | null;

/** CSI drivers that have taken over the older types of volumes. */
const MIGRATED = Object.entries({
  awsElasticBlockStore: 'ebs.csi.aws.com',
  azureDisk: 'disk.csi.azure.com',
  azureFile: 'file.csi.azure.com',
  cinder: 'cinder.csi.openstack.org',
  gcePersistentDisk: 'pd.csi.storage.gke.io',
  portworxVolume: 'pxd.portworx.com',
  vsphereVolume: 'csi.vsphere.vmware.com',
});

export class NodeCredentials {
  readonly #objects: ObjectReader;
  readonly #authorizer: Pick<Authorizer, 'authorize'>;

  constructor(objects: ObjectReader, authorizer: Pick<Authorizer, 'authorize'>) {
    this.#objects = objects;
    this.#authorizer = authorizer;
  }

  /** Allows a token only for a pod on this node, and for an audience that the pod or a role asks for. */
  async judgeToken(node: string, request: AdmissionRequest): Promise<Refusal> {
    const { boundObjectRef, audiences = [] } = request.object?.spec ?? {};
    const { apiVersion, kind, name = '', uid = '' } = boundObjectRef ?? {};
    if (apiVersion !== 'v1' || kind !== 'Pod' || name === '') return 'node requested token not bound to a pod';
    if (uid === '') return 'node requested token with a pod binding without a uid';
    const pod = (await this.#objects.get('', 'pods', request.namespace, name)) as Pod | null;
    if (pod === null) throw notFound({ group: '', plural: 'pods' }, name);
    if (uid !== pod.metadata.uid) {
      return `the UID in the bound object reference (${uid}) does not match the UID in record. The object might have been deleted and then recreated`;
    }
    if (pod.spec.nodeName !== node) return 'node requested token bound to a pod scheduled on a different node';
    if (audiences.length > 1) return 'node may only request 0 or 1 audiences';
    // The empty audience stands for that of the API server.
    const [audience = ''] = audiences as string[];
    const missing: string[] = [];
    for (const volume of pod.spec.volumes ?? []) {
      if ((await this.#audiencesOf(pod, volume, missing)).includes(audience)) return null;
    }
    if (missing.length > 0) return `error validating audience "${audience}": ${missing.join(', ')}`;
    if (await this.#may(request, 'request-serviceaccounts-token-audience', audience, request.name)) return null;
    return `${request.user.username} is not authorized to request tokens for audience "${audience}"`;
  }

  /** Allows a PodCertificateRequest only for a pod on this node, and for a signer that the pod or a role asks for. */
  async judgeCertificate(node: string, request: AdmissionRequest): Promise<Refusal> {
    const { operation, subresource, namespace } = request;
    if (operation !== 'CREATE') return `unexpected operation ${operation}`;
    if (subresource !== '') return `unexpected subresource ${subresource}`;
    const {
      nodeName = '',
      podName = '',
      serviceAccountName: account = '',
      signerName = '',
      ...uids
    } = request.object?.spec ?? {};
    if (nodeName !== node) {
      return `PodCertificateRequest.Spec.NodeName="${nodeName}", which is not the requesting node "${node}"`;
    }
    const pod = (await this.#objects.get('', 'pods', namespace, podName)) as Pod | null;
    const named = [
      [`node "${node}"`, await this.#objects.get('', 'nodes', '', node), uids.nodeUID],
      [`pod "${podName}"`, pod, uids.podUID],
      [
        `service account "${account}"`,
        await this.#objects.get('', 'serviceaccounts', namespace, account),
        uids.serviceAccountUID,
      ],
    ] as const;
    for (const [what, object, uid] of named) {
      if (object?.metadata.uid !== uid) return `there is no ${what} with the UID "${uid}"`;
    }
    const subject = `pod "${namespace}/${podName}"`;
    if (pod?.spec.nodeName !== node)
      return `${subject} is not running on node "${node}" named in the PodCertificateRequest`;
    if (isMirror(pod)) return `${subject} is a mirror pod`;
    if (pod.spec.serviceAccountName !== account) return `${subject} does not run as service account "${account}"`;
    const sources = (pod.spec.volumes ?? []).flatMap(({ projected }) => projected?.sources ?? []);
    if (sources.some(({ podCertificate }) => podCertificate?.signerName === signerName)) return null;
    const resource = signerName.replaceAll('/', ':');
    if (await this.#may(request, 'request-serviceaccounts-podcertificate-signer', resource, account)) return null;
    return `${subject} does not mount a podCertificate projected volume for signer "${signerName}"`;
  }

  /** Audiences of the tokens that a volume or its CSI driver needs. @param missing receives the objects that were not found */
  async #audiencesOf(pod: Pod, volume: Volume, missing: string[]): Promise<string[]> {
    if (volume.projected) {
      const tokens = (volume.projected.sources ?? []).flatMap(({ serviceAccountToken }) => serviceAccountToken ?? []);
      return tokens.map(({ audience = '' }) => audience);
    }
    const get = async (group: string, plural: string, namespace: string, name = ''): Promise<KubeObject['spec']> => {
      const object = await this.#objects.get(group, plural, namespace, name);
      if (object === null) missing.push(`${plural} "${name}" not found`);
      return object?.spec;
    };
    const claimName = claimNameOf(pod, volume);
    const claim = claimName && (await get('', 'persistentvolumeclaims', pod.metadata.namespace ?? '', claimName));
    const source = claimName ? claim && (await get('', 'persistentvolumes', '', claim.volumeName)) : volume;
    const name = source?.csi?.driver ?? MIGRATED.find(([type]) => source?.[type] !== undefined)?.[1];
    const driver = name && (await get('storage.k8s.io', 'csidrivers', '', name));
    return (driver?.tokenRequests ?? []).map(({ audience = '' }) => audience);
  }

  /** Asks whether a role lets the node have this audience or signer, which stands in the place of a resource. */
  async #may(
    { user, kind, namespace }: AdmissionRequest,
    verb: string,
    resource: string,
    name: string,
  ): Promise<boolean> {
    const asked = permission(user, verb, { group: kind.group, version: kind.version, resource, namespace, name });
    return (await this.#authorizer.authorize(asked)).allowed;
  }
}
