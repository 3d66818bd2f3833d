/** Issues service-account tokens. Source: Kubernetes bound service-account tokens. */
import { randomUUID } from 'node:crypto';
import type { JWTPayload } from 'jose';
import type { ServiceAccountName } from './service-account.js';
import { serviceAccountUsername } from './service-account.js';
import type { TokenKeys } from './token-keys.js';

export const DEFAULT_ISSUER = 'https://kubernetes.default.svc';

export interface NamedUid {
  readonly name: string;
  readonly uid: string;
}

/** Object that a token is bound to beside its account: the token ends with it. */
export interface BoundObject extends NamedUid {
  readonly plural: 'pods' | 'secrets' | 'nodes';
}

/** Private claim `kubernetes.io` of a token. */
export interface KubernetesClaim {
  readonly namespace: string;
  readonly serviceaccount: NamedUid;
  readonly pod?: NamedUid;
  readonly secret?: NamedUid;
  readonly node?: NamedUid;
  /** Seconds since the epoch after which the token still works, but should have been renewed. */
  readonly warnafter?: number;
}

export interface IssueOptions extends ServiceAccountName {
  readonly uid: string;
  readonly audiences: readonly string[];
  /** In seconds. */
  readonly lifetime: number;
  /** Seconds that the token really works, more than `lifetime`: after that it should have been renewed. */
  readonly graceLifetime?: number;
  readonly bound?: BoundObject | undefined;
  /** Node of the bound pod. */
  readonly node?: NamedUid | undefined;
}

const CLAIM_OF = { pods: 'pod', secrets: 'secret', nodes: 'node' } as const;

export class TokenIssuer {
  readonly issuer: string;
  readonly #keys: TokenKeys;
  readonly #now: () => number;

  /** @param now returns the time in ms since the epoch */
  constructor(keys: TokenKeys, issuer: string = DEFAULT_ISSUER, now: () => number = Date.now) {
    this.#keys = keys;
    this.issuer = issuer;
    this.#now = now;
  }

  async issue(options: IssueOptions): Promise<{ token: string; expires: number }> {
    const now = Math.floor(this.#now() / 1000);
    const { namespace, name, uid, lifetime, graceLifetime, bound, node } = options;
    const kubernetes: KubernetesClaim = {
      namespace,
      ...(node === undefined ? {} : { node }),
      ...(bound === undefined ? {} : { [CLAIM_OF[bound.plural]]: { name: bound.name, uid: bound.uid } }),
      serviceaccount: { name, uid },
      ...(graceLifetime === undefined ? {} : { warnafter: now + lifetime }),
    };
    const payload: JWTPayload = {
      aud: [...options.audiences],
      exp: now + (graceLifetime ?? lifetime),
      iat: now,
      iss: this.issuer,
      jti: randomUUID(),
      'kubernetes.io': kubernetes,
      nbf: now,
      sub: serviceAccountUsername({ namespace, name }),
    };
    return { token: await this.#keys.sign(payload), expires: (now + lifetime) * 1000 };
  }
}
