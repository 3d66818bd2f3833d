/** Requests that each built-in signer accepts. Source: Kubernetes certificate signing requests, built-in signers. */
import type { CertificateRequest } from '../../../base/pki/certificate-request.js';

export const KUBELET_CLIENT_SIGNER = 'kubernetes.io/kube-apiserver-client-kubelet';
export const KUBELET_SERVING_SIGNER = 'kubernetes.io/kubelet-serving';
export const NODE_USER = 'system:node:';

export interface Signer {
  readonly usage: 'client' | 'server';
  /** Returns why the request is refused, or undefined. */
  problem(request: CertificateRequest, usages: readonly string[]): string | undefined;
}

/** Name by which pods and other API servers know an API server. No kubelet may have it. */
const API_SERVER_NAME = /^kubernetes\.default(\.svc(\..*)?)?\.?$/i;

export const SIGNERS: ReadonlyMap<string, Signer> = new Map<string, Signer>([
  ['kubernetes.io/kube-apiserver-client', { usage: 'client', problem: (_, usages) => usageProblem(usages, 'client') }],
  [
    KUBELET_CLIENT_SIGNER,
    {
      usage: 'client',
      problem(request, usages) {
        const hasNames = request.hosts.length > 0 || request.hasOtherNames;
        return nodeProblem(request, usages, 'client') ?? (hasNames ? 'subjectAltNames are not allowed' : undefined);
      },
    },
  ],
  [
    KUBELET_SERVING_SIGNER,
    { usage: 'server', problem: (request, usages) => nodeProblem(request, usages, 'server') ?? hostProblem(request) },
  ],
]);

function usageProblem(usages: readonly string[], usage: Signer['usage'], ...more: string[]): string | undefined {
  const needed = [`${usage} auth`, ...more];
  const odd = usages.find((one) => ![...needed, 'digital signature', 'key encipherment'].includes(one));
  if (odd !== undefined) return `invalid usage for ${usage} certificate: ${odd}`;
  const missing = needed.find((one) => !usages.includes(one));
  return missing && `missing required usage for ${usage} certificate: ${missing}`;
}

function nodeProblem(request: CertificateRequest, usages: readonly string[], usage: Signer['usage']) {
  const { organizations, commonNames } = request;
  if (organizations.length !== 1 || organizations[0] !== 'system:nodes')
    return 'subject organization is not system:nodes';
  // Readers of a certificate would not agree on one of several names.
  if (commonNames.length > 1) return 'subject has several common names';
  if (!commonNames[0]?.startsWith(NODE_USER)) return `subject common name does not begin with ${NODE_USER}`;
  return usageProblem(usages, usage, 'digital signature');
}

function hostProblem({ hosts, hasOtherNames }: CertificateRequest): string | undefined {
  if (hosts.length === 0) return 'DNS or IP subjectAltName is required';
  if (hasOtherNames) return 'only DNS and IP subjectAltNames are allowed';
  const foreign = hosts.find((host) => host.includes('*') || API_SERVER_NAME.test(host));
  return foreign && `subjectAltName ${foreign} could name the API server`;
}
