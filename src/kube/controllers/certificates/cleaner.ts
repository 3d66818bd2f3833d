/** Deletes certificate requests an hour after they were answered, and others after a day. Kubelets keep adding some. */
import type { CertificateSigningRequest } from '../../api/api-types.js';
import { conditionOf } from '../../api/conditions.js';
import type { StartController } from '../../kit/index.js';
import { on, runController, SIGNING_REQUESTS } from '../../kit/index.js';
import { deleteSeen } from '../seen-objects.js';

const HOUR_MS = 3_600_000;

/** Returns when the request is to be deleted, in ms since the epoch. */
export function expiryOf(request: CertificateSigningRequest): number {
  const types = request.status.certificate ? ['Approved'] : ['Denied', 'Failed'];
  const answeredAt = types.map((type) => conditionOf(request, type)?.lastUpdateTime).find(Boolean);
  if (answeredAt !== undefined) return Date.parse(answeredAt) + HOUR_MS;
  return Date.parse(request.metadata.creationTimestamp ?? '') + 24 * HOUR_MS;
}

export const startCertificateCleaner: StartController = (context) => {
  const requests = context.informers.of(SIGNING_REQUESTS);
  return runController(context, {
    name: 'certificatesigningrequest-cleaner-controller',
    sources: [on(requests)],
    async sync(name) {
      const request = requests.get('', name);
      if (request === undefined) return undefined;
      const left = expiryOf(request) - context.clock.now();
      if (left > 0) return left;
      await deleteSeen(context.client.resource(SIGNING_REQUESTS), request, { ifUnchanged: true });
      return undefined;
    },
  });
};
