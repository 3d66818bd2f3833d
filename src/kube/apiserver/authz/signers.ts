/**
 * Requires the permission `approve` or `sign` on the signer of a certificate signing request to approve or sign it: a
 * certificate is a login. A bundle of CAs that names a signer needs `attest`. An admission plug-in, because admission knows both the object and its user. Source:
 * Kubernetes certificate signing requests, authorization.
 */
import { isDeepStrictEqual } from 'node:util';
import { forbidden } from '../../api/api-error.js';
import type { CertificateSigningRequest } from '../../api/api-types.js';
import type { KubeObject } from '../../api/object.js';
import { permission } from '../../api/request.js';
import { certificateRequestOf } from '../kinds/certificates/certificate-signing-request.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import type { Authorizer } from './authorizer.js';
import { PRIVILEGED_GROUP } from './rbac.js';

const GROUP = 'certificates.k8s.io';
const CLIENT_SIGNER = 'kubernetes.io/kube-apiserver-client';

/** The plug-ins of kube-apiserver that the guard stands for. */
export const SIGNER_PLUGINS = [
  'CertificateApproval',
  'CertificateSigning',
  'ClusterTrustBundleAttest',
  'CertificateSubjectRestriction',
] as const;

/** @param disabled may name some of SIGNER_PLUGINS */
export function signerGuard(authorizer: Authorizer, disabled: readonly string[] = []) {
  const isOn = (plugin: (typeof SIGNER_PLUGINS)[number]): boolean => !disabled.includes(plugin);
  return {
    name: 'CertificateSigners',
    async validate(request) {
      const { kind, operation, subresource, object, oldObject } = request;
      if (kind.group !== GROUP || object === null) return;
      const signer: string = (oldObject ?? object).spec?.signerName ?? '';
      if (kind.plural === 'clustertrustbundles') {
        if (!isOn('ClusterTrustBundleAttest') || signer === '' || isCleanUp(object, oldObject)) return;
        if (await may(request, 'attest', signer)) return;
        throw refusal(request, `user not permitted to attest for signerName ${JSON.stringify(signer)}`);
      }
      if (operation === 'CREATE') {
        const isForClient = signer === CLIENT_SIGNER && kind.plural === 'certificatesigningrequests';
        if (isForClient && isOn('CertificateSubjectRestriction')) mustBeNoMaster(request, object);
        return;
      }
      if (operation !== 'UPDATE') return;
      if (subresource === 'status' && isDeepStrictEqual(object.status, oldObject?.status)) return;
      const verb = subresource === 'approval' ? 'approve' : subresource === 'status' ? 'sign' : undefined;
      // The plug-ins are about signing requests, so none turns off the check of a PodCertificateRequest.
      const isOff = !isOn(verb === 'approve' ? 'CertificateApproval' : 'CertificateSigning');
      if (verb === undefined || (isOff && kind.plural === 'certificatesigningrequests')) return;
      if (await may(request, verb, signer)) return;
      throw refusal(request, `user not permitted to ${verb} requests with signerName ${JSON.stringify(signer)}`);
    },
  } satisfies AdmissionPlugin;

  /** Roles name a signer, or all signers of its domain: `example.com/*`. */
  async function may({ user }: AdmissionRequest, verb: string, signer: string): Promise<boolean> {
    for (const name of [signer, `${signer.split('/')[0]}/*`]) {
      const asked = permission(user, verb, { group: GROUP, resource: 'signers', name });
      if ((await authorizer.authorize(asked)).allowed) return true;
    }
    return false;
  }
}

/** Whether an update changes only what the garbage collector does. */
function isCleanUp(object: KubeObject, old: KubeObject | null): boolean {
  const rest = ({
    metadata: { ownerReferences: _, finalizers: __, managedFields: ___, ...metadata },
    spec,
  }: KubeObject) => [metadata, spec];
  return old !== null && isDeepStrictEqual(rest(object), rest(old));
}

/** Refuses client certificates for the privileged group. The organizations of a certificate are its user's groups. */
function mustBeNoMaster(request: AdmissionRequest, object: KubeObject): void {
  let groups: readonly string[];
  try {
    groups = certificateRequestOf(object as CertificateSigningRequest).organizations;
  } catch (err) {
    throw refusal(request, `failed to parse CSR: ${(err as Error).message}`);
  }
  if (!groups.includes(PRIVILEGED_GROUP)) return;
  throw refusal(request, `use of ${CLIENT_SIGNER} signer with ${PRIVILEGED_GROUP} group is not allowed`);
}

function refusal({ kind, name, object }: AdmissionRequest, why: string) {
  return forbidden(kind, name || (object?.metadata.name ?? ''), why);
}
