import { userInfoJson } from '../authn/index.js';
import type { AdmissionPlugin } from '../rest/admission.js';

/**
 * Records the authenticated user in a CertificateSigningRequest, whatever the request says, because signers rely on it.
 * Cannot be disabled.
 */
export const csrRequestor = {
  name: 'CertificateRequestor',
  async admit({ kind, operation, subresource, object, oldObject, user }) {
    if (kind.group !== 'certificates.k8s.io' || kind.plural !== 'certificatesigningrequests' || object === null) return;
    if (subresource !== '') return;
    const { username, uid, groups, extra, ...rest } = object.spec ?? {};
    void [username, uid, groups, extra];
    const who = operation === 'CREATE' ? userInfoJson(user) : requestorOf(oldObject?.spec);
    object.spec = { ...rest, ...who };
  },
} satisfies AdmissionPlugin;

function requestorOf(spec: Readonly<Record<string, unknown>> = {}): Record<string, unknown> {
  const who: Record<string, unknown> = {};
  for (const field of ['username', 'uid', 'groups', 'extra']) if (spec[field] !== undefined) who[field] = spec[field];
  return who;
}
