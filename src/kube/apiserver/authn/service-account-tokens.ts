/**
 * Verifies service-account tokens: signature, issuer, audience, times, and that the account and bound objects still
 * exist.
 */
import type { CryptoKey, JWTPayload } from 'jose';
import { decodeProtectedHeader, jwtVerify } from 'jose';
import { unauthorized } from '../../api/api-error.js';
import type { KubeObject } from '../../api/object.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { TokenUser } from './bearer.js';
import { serviceAccountGroups, serviceAccountUsername } from './service-account.js';
import type { KubernetesClaim, NamedUid } from './token-issuer.js';
import type { TokenKeys } from './token-keys.js';

export interface ServiceAccountTokensOptions {
  readonly keys: TokenKeys;
  readonly issuer: string;
  readonly objects: ObjectReader;
  /** Time that an account or bound object is cached, in ms. Default 2000. */
  readonly objectTtlMs?: number;
  /** Returns the time in ms since the epoch. */
  readonly now?: () => number;
}

const VERIFIED_MAX = 4096;
/** Tokens stay valid for this long after the deletion time of their account or bound object. */
const DELETED_GRACE_MS = 60_000;
const EXTRA = 'authentication.kubernetes.io/';

export class ServiceAccountTokens {
  readonly #options: ServiceAccountTokensOptions;
  readonly #now: () => number;
  readonly #objectTtlMs: number;
  /** Payloads of tokens with a verified signature, which is the costly part. Oldest first. */
  readonly #verified = new Map<string, JWTPayload>();
  readonly #seen = new Map<string, { readonly until: number; readonly object: KubeObject }>();

  constructor(options: ServiceAccountTokensOptions) {
    this.#options = options;
    this.#now = options.now ?? Date.now;
    this.#objectTtlMs = options.objectTtlMs ?? 2000;
  }

  async token(token: string, audiences: readonly string[]): Promise<TokenUser | null> {
    if (claimedIssuer(token) !== this.#options.issuer) return null;
    const payload = this.#verified.get(token) ?? (await this.#verify(token));
    const seconds = this.#now() / 1000;
    if ((payload.exp ?? 0) <= seconds || (payload.nbf ?? 0) > seconds + 60) throw unauthorized();
    const good = audiences.filter((audience) => [payload.aud ?? []].flat().includes(audience));
    if (good.length === 0) throw unauthorized();
    return { user: await this.#userOf(payload, token), audiences: good };
  }

  async #verify(token: string): Promise<JWTPayload> {
    for (const { key, alg } of this.#options.keys.candidates(kidOf(token))) {
      const payload = await verified(token, key, alg);
      if (payload === null) continue;
      if (this.#verified.size >= VERIFIED_MAX) this.#verified.delete(this.#verified.keys().next().value!);
      this.#verified.set(token, payload);
      return payload;
    }
    throw unauthorized();
  }

  async #userOf(payload: JWTPayload, token: string) {
    const claim = payload['kubernetes.io'] as KubernetesClaim | undefined;
    if (claim?.serviceaccount === undefined) throw unauthorized();
    const { namespace, serviceaccount, pod, secret, node } = claim;
    const username = serviceAccountUsername({ namespace, name: serviceaccount.name });
    if (payload.sub !== username) throw unauthorized();
    await this.#mustStand('serviceaccounts', namespace, serviceaccount);
    if (pod !== undefined) await this.#mustStand('pods', namespace, pod);
    if (secret !== undefined) await this.#mustStand('secrets', namespace, secret, (other) => holds(other, token));
    // The node of a pod's token is information only: the token ends with the pod.
    if (node !== undefined && pod === undefined) await this.#mustStand('nodes', '', node);
    const extra: Record<string, readonly string[]> = {};
    if (payload.jti !== undefined) extra[`${EXTRA}credential-id`] = [`JTI=${payload.jti}`];
    for (const [key, object] of [['pod', pod] as const, ['node', node] as const]) {
      if (object === undefined) continue;
      extra[`${EXTRA}${key}-name`] = [object.name];
      if (object.uid) extra[`${EXTRA}${key}-uid`] = [object.uid];
    }
    return { username, uid: serviceaccount.uid, groups: serviceAccountGroups(namespace), extra };
  }

  /** @param isRestored accepts an object with another uid */
  async #mustStand(
    plural: string,
    namespace: string,
    { name, uid }: NamedUid,
    isRestored?: (other: KubeObject) => boolean,
  ): Promise<void> {
    const object = await this.#readObject(plural, namespace, name, uid);
    if (object === null || (object.metadata.uid !== uid && !isRestored?.(object))) throw unauthorized();
    const { deletionTimestamp } = object.metadata;
    if (deletionTimestamp !== undefined && Date.parse(deletionTimestamp) + DELETED_GRACE_MS < this.#now()) {
      throw unauthorized();
    }
  }

  /** Caches only objects with the expected uid: a missing one may be created at any moment. */
  async #readObject(plural: string, namespace: string, name: string, uid: string): Promise<KubeObject | null> {
    const key = `${plural}/${namespace}/${name}`;
    const now = this.#now();
    const seen = this.#seen.get(key);
    if (seen !== undefined && seen.until > now && seen.object.metadata.uid === uid) return seen.object;
    this.#seen.delete(key);
    const object = await this.#options.objects.get('', plural, namespace, name);
    if (object === null) return null;
    if (this.#seen.size >= VERIFIED_MAX) this.#seen.clear();
    this.#seen.set(key, { until: now + this.#objectTtlMs, object });
    return object;
  }
}

/** Whether this is a token Secret with that token. A Secret that was restored from a backup has a new uid. */
function holds(secret: KubeObject, token: string): boolean {
  const isTokenSecret = secret.type === 'kubernetes.io/service-account-token';
  return isTokenSecret && secret.data?.token === Buffer.from(token).toString('base64');
}

/** Reads the issuer of a token without verifying it, to tell ours from others. */
function claimedIssuer(token: string): string | undefined {
  const parts = token.split('.');
  if (parts.length !== 3) return undefined;
  try {
    const payload: unknown = JSON.parse(Buffer.from(parts[1]!, 'base64url').toString('utf8'));
    return (payload as { iss?: string } | null)?.iss;
  } catch {
    return undefined;
  }
}

function kidOf(token: string): string | undefined {
  try {
    return decodeProtectedHeader(token).kid;
  } catch {
    throw unauthorized();
  }
}

async function verified(token: string, key: CryptoKey, alg: string): Promise<JWTPayload | null> {
  try {
    // The payload is cached, so token() checks its times at each use. This disables the check of the library.
    const { payload } = await jwtVerify(token, key, {
      algorithms: [alg],
      currentDate: new Date(0),
      clockTolerance: 1e12,
    });
    return payload;
  } catch {
    return null;
  }
}
