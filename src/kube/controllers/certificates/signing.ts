/** Signs approved certificate requests for the built-in signers. */
import type { KeyAndCertificate } from '../../../base/pki/certificate.js';
import { signRequest } from '../../../base/pki/signing-request.js';
import { hasCondition } from '../../api/conditions.js';
import { timeText } from '../../api/time-text.js';
import { certificateRequestOf } from '../../apiserver/kinds/certificates/certificate-signing-request.js';
import type { StartController } from '../../kit/index.js';
import { on, runController, SIGNING_REQUESTS } from '../../kit/index.js';
import { SIGNERS } from './signers.js';

const YEAR_MS = 365 * 24 * 3_600_000;
/** Certificates become valid this much earlier, for machines whose clocks lag. */
const BACKDATE_MS = 300_000;

/**
 * @param issuer absent: this process has no certificate authority and leaves requests to others
 * @param validMs longest validity of a certificate, and the default
 */
export function certificateSigning(issuer?: KeyAndCertificate, validMs = YEAR_MS): StartController {
  return (context) => {
    const requests = context.informers.of(SIGNING_REQUESTS);
    return runController(context, {
      name: 'certificatesigningrequest-signing-controller',
      sources: [on(requests)],
      async sync(name) {
        const request = requests.get('', name);
        if (issuer === undefined || request === undefined || request.status.certificate) return;
        const { spec, status } = request;
        const signer = SIGNERS.get(spec.signerName);
        if (signer === undefined || !hasCondition(request, 'Approved') || hasCondition(request, 'Failed')) return;
        const now = context.clock.now();
        const parsed = certificateRequestOf(request);
        const message = signer.problem(parsed, spec.usages ?? []);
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
        const validity = { notBefore: now - BACKDATE_MS, notAfter: now + Math.min(validMs, wanted) };
        const text = Buffer.from(spec.request, 'base64').toString('latin1');
        const hosts = signer.usage === 'server' ? parsed.hosts : [];
        const pem = signRequest(text, { ...validity, issuer, usages: [signer.usage], hosts });
        const certificate = Buffer.from(pem).toString('base64');
        await client.update('', { ...request, status: { ...status, certificate } }, 'status');
      },
    });
  };
}
