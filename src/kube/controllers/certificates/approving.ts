/** Approves the certificate requests of kubelets that join or renew. All others stay pending, for a person to decide. */
import { canonicalHost } from '../../../base/util/net/addresses.js';
import type { CertificateSigningRequest, Node } from '../../api/api-types.js';
import { hasCondition } from '../../api/conditions.js';
import { verifiedAddresses } from '../../apiserver/admission/node-addresses.js';
import { BOOTSTRAP_SECRET, BOOTSTRAP_USER, bootstrapTokenOf } from '../../apiserver/authn/bootstrap-tokens.js';
import { certificateRequestOf } from '../../apiserver/kinds/certificates/certificate-signing-request.js';
import type { ControllerContext, StartController } from '../../kit/index.js';
import { keyOf, NODES, on, orNull, runController, SECRETS, SIGNING_REQUESTS } from '../../kit/index.js';
import { KUBELET_CLIENT_SIGNER, KUBELET_SERVING_SIGNER, NODE_USER, SIGNERS } from './signers.js';

export interface ApprovalSettings {
  /** Approve serving certificates for a node's own name and addresses. */
  readonly approvesServing?: boolean | undefined;
  /** Names and addresses in the API server's certificate. */
  readonly serverHosts?: readonly string[] | undefined;
}

const ACCESS_REVIEWS = { group: 'authorization.k8s.io', version: 'v1', plural: 'subjectaccessreviews' };
/** Pause before an undecided request is judged again, since roles may have changed. */
const AGAIN_MS = 30_000;

export function certificateApproving({ approvesServing, serverHosts = [] }: ApprovalSettings): StartController {
  const signers = [KUBELET_CLIENT_SIGNER, ...(approvesServing ? [KUBELET_SERVING_SIGNER] : [])];
  const isOpen = (request: CertificateSigningRequest): boolean =>
    signers.includes(request.spec.signerName) &&
    !['Approved', 'Denied', 'Failed'].some((type) => hasCondition(request, type));
  return (context) => {
    const requests = context.informers.of(SIGNING_REQUESTS);
    const nodes = context.informers.of(NODES);
    requests.addIndex('open', (request) => (isOpen(request) ? [request.spec.username ?? ''] : []));
    return runController(context, {
      name: 'certificatesigningrequest-approving-controller',
      sources: [on(requests), on(nodes, (node) => requests.byIndex('open', NODE_USER + keyOf(node)).map(keyOf))],
      async sync(name) {
        const request = requests.get('', name);
        if (request === undefined || !isOpen(request)) return undefined;
        const { spec, status } = request;
        const parsed = certificateRequestOf(request);
        if (SIGNERS.get(spec.signerName)?.problem(parsed, spec.usages ?? []) !== undefined) return undefined;
        const [user = ''] = parsed.commonNames;
        const node = nodes.get('', user.slice(NODE_USER.length));
        const isRenewal = spec.username === user;
        const isApproved =
          spec.signerName === KUBELET_SERVING_SIGNER
            ? isRenewal && spec.groups?.includes('system:nodes') && ownsHosts(node, parsed.hosts, serverHosts)
            : (isRenewal && (await may(context, request, 'selfnodeclient'))) || (await mayJoin(context, request, node));
        if (!isApproved) return AGAIN_MS;
        const approved = {
          type: 'Approved',
          status: 'True',
          reason: 'AutoApproved',
          message: `${spec.username} may have it`,
        };
        const conditions = [...(status.conditions ?? []), approved];
        await orNull(
          context.client.resource(SIGNING_REQUESTS).update('', { ...request, status: { conditions } }, 'approval'),
        );
        return undefined;
      },
    });
  };
}

/** Whether all hosts are the node's and none is the API server's, whose certificate has the same authority. */
function ownsHosts(node: Node | undefined, hosts: readonly string[], serverHosts: readonly string[]): boolean {
  if (node === undefined) return false;
  // A node chooses its own name, so it must not get one that clients check in the certificate of a Service.
  const own = [...verifiedAddresses(node), ...(/\.svc(\.|$)/.test(keyOf(node)) ? [] : [keyOf(node)])];
  const taken = serverHosts.map(canonicalHost);
  return hosts.map(canonicalHost).every((host) => own.includes(host) && !taken.includes(host));
}

async function mayJoin(context: ControllerContext, request: CertificateSigningRequest, node: Node | undefined) {
  const { username = '' } = request.spec;
  if (username.startsWith(BOOTSTRAP_USER)) {
    // The name of a working node would give the token's holder the Secrets of that node's pods.
    if (node !== undefined && hasCondition(node, 'Ready')) return false;
    const name = BOOTSTRAP_SECRET + username.slice(BOOTSTRAP_USER.length);
    const token = bootstrapTokenOf(await orNull(context.client.resource(SECRETS).get('kube-system', name)));
    if (token === undefined || token.expiresAt <= context.clock.now()) return false;
  }
  return may(context, request, 'nodeclient');
}

/** Asks whether the requester may create this subresource of certificate requests. */
async function may({ client }: ControllerContext, { spec }: CertificateSigningRequest, subresource: string) {
  const { username: user, uid, groups, extra } = spec;
  const { group, plural: resource } = SIGNING_REQUESTS;
  const review = await client.resource(ACCESS_REVIEWS).create('', {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SubjectAccessReview',
    metadata: {},
    spec: { user, uid, groups, extra, resourceAttributes: { verb: 'create', group, resource, subresource } },
  });
  return review.status?.allowed === true;
}
