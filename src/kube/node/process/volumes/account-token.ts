import type { Pod, ServiceAccountTokenProjection } from '../../../api/api-types.js';
import type { ControllerContext } from '../../../kit/index.js';
import { SERVICE_ACCOUNTS } from '../../../kit/index.js';

const DEFAULT_SECONDS = 3600;
/** Share of its lifetime after which a token is renewed; after a day in any case. */
const RENEWED_AFTER = 0.8;
const AGE_MAX_MS = 24 * 3_600_000;

/** Service account token that is bound to a pod, and invalid once the pod is deleted. */
export class AccountToken {
  readonly #context: ControllerContext;
  readonly #source: ServiceAccountTokenProjection;
  #token: string | null = null;
  /** ms since the epoch. The token stays valid until long after. */
  #renewAt = 0;

  /** @param source `{ path, audience, expirationSeconds }` */
  constructor(context: ControllerContext, source: ServiceAccountTokenProjection) {
    this.#context = context;
    this.#source = source;
  }

  get renewAt(): number {
    return this.#renewAt;
  }

  /** Returns the current token, renewed if it is time. @throws Error if none could be fetched yet */
  async read(pod: Pod): Promise<string> {
    const { clock, client, log } = this.#context;
    if (this.#token !== null && clock.now() < this.#renewAt) return this.#token;
    const { namespace = '', name = '', uid = '' } = pod.metadata;
    const account = pod.spec.serviceAccountName || 'default';
    const { audience, expirationSeconds = DEFAULT_SECONDS } = this.#source;
    try {
      const asked = clock.now();
      const { status } = await client.resource(SERVICE_ACCOUNTS).post(namespace, account, 'token', {
        apiVersion: 'authentication.k8s.io/v1',
        kind: 'TokenRequest',
        spec: {
          audiences: audience ? [audience] : [],
          expirationSeconds,
          boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name, uid },
        },
      });
      const lifeMs = Math.min(expirationSeconds * 1000, Date.parse(status.expirationTimestamp) - asked);
      this.#renewAt = asked + Math.min(AGE_MAX_MS, lifeMs * RENEWED_AFTER);
      this.#token = status.token as string;
    } catch (err) {
      if (this.#token === null) {
        throw new Error(`failed to fetch token: ${(err as Error).message}`);
      }
      log.warn('a service account token could not be renewed', { pod: uid, error: (err as Error).message });
      this.#renewAt = clock.now() + 30_000;
    }
    return this.#token;
  }
}
