/**
 * Signs approved certificate requests of API clients. Source: Kubernetes certificate signing requests, built-in
 * signers.
 */
import type { KeyAndCertificate } from '../../base/pki/certificate.js';
import { signRequest } from '../../base/pki/signing-request.js';
import { hasCondition } from '../api/conditions.js';
import { timeText } from '../api/time-text.js';
import type { StartController } from '../kit/index.js';
import { on, runController, SIGNING_REQUESTS } from '../kit/index.js';

const CLIENT_SIGNER = 'kubernetes.io/kube-apiserver-client';
const OPTIONAL = ['digital signature', 'key encipherment'];
const NEEDED = 'client auth';
/** Longest validity of a certificate, and the default. */
const VALID_MS = 365 * 24 * 3_600_000;
/** Certificates become valid this much earlier, for machines whose clocks lag. */
const BACKDATE_MS = 300_000;

/** Returns why a client certificate cannot have these usages, or undefined. */
export function usageProblem(usages: readonly string[]): string | undefined {
  const odd = usages.find((usage) => usage !== NEEDED && !OPTIONAL.includes(usage));
  if (odd !== undefined) return `invalid usage for client certificate: ${odd}`;
  return usages.includes(NEEDED) ? undefined : `missing required usage for client certificate: ${NEEDED}`;
}

/** @param issuer absent: this process has no certificate authority and leaves requests to others */
export function certificateSigning(issuer?: KeyAndCertificate): StartController {
  return (context) => {
    const requests = context.informers.of(SIGNING_REQUESTS);
    return runController(context, {
      name: 'certificatesigningrequest-signing-controller',
      sources: [on(requests)],
      async sync(name) {
        const request = requests.get('', name);
        if (issuer === undefined || request?.spec.signerName !== CLIENT_SIGNER || request.status.certificate) return;
        if (!hasCondition(request, 'Approved') || hasCondition(request, 'Failed')) return;
        const { spec, status } = request;
        const now = context.clock.now();
        const message = usageProblem(spec.usages ?? []);
        const client = context.client.resource(SIGNING_REQUESTS);
        if (message !== undefined) {
          const time = timeText(now);
          const times = { lastUpdateTime: time, lastTransitionTime: time };
          const failed = { type: 'Failed', status: 'True', reason: 'SignerValidationFailure', message, ...times };
          const conditions = [...(status?.conditions ?? []), failed];
          await client.update('', { ...request, status: { ...status, conditions } }, 'status');
          return;
        }
        const wanted = (spec.expirationSeconds ?? Number.POSITIVE_INFINITY) * 1000;
        const validity = { notBefore: now - BACKDATE_MS, notAfter: now + Math.min(VALID_MS, wanted) };
        const text = Buffer.from(spec.request, 'base64').toString('latin1');
        const pem = signRequest(text, { ...validity, issuer, usages: ['client'] });
        const certificate = Buffer.from(pem).toString('base64');
        await client.update('', { ...request, status: { ...status, certificate } }, 'status');
      },
    });
  };
}
