/**
 * Bootstrap tokens, `abcdef.0123456789abcdef`, with which a machine asks for a node's certificate. Each is a Secret in
 * kube-system. Source: Kubernetes, authenticating with bootstrap tokens.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { KubeObject } from '../../api/object.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { TokenAuthenticator } from './bearer.js';

export const BOOTSTRAP_TOKEN_TYPE = 'bootstrap.kubernetes.io/token';
/** Prefixes of a token's id in the name of its Secret, and of its user. */
export const BOOTSTRAP_SECRET = 'bootstrap-token-';
export const BOOTSTRAP_USER = 'system:bootstrap:';
/** Group of the tokens that may join nodes. kubeadm gives it to its own tokens too. */
export const JOINING_GROUP = 'system:bootstrappers:kubeadm:default-node-token';

const TOKEN = /^([a-z0-9]{6})\.([a-z0-9]{16})$/;
const GROUP = /^system:bootstrappers:[a-z0-9:-]{0,255}[a-z0-9]$/;

export interface BootstrapToken {
  readonly id: string;
  readonly secret: string;
  /** ms since the epoch: Infinity for never, 0 for an unreadable time. */
  readonly expiresAt: number;
  readonly authenticates: boolean;
  readonly signs: boolean;
  readonly extraGroups: readonly string[];
}

/** Returns the token in a Secret, expired or not; undefined if it is no valid token or is being deleted. */
export function bootstrapTokenOf(object: KubeObject | null | undefined): BootstrapToken | undefined {
  if (object?.type !== BOOTSTRAP_TOKEN_TYPE) return undefined;
  const { name, namespace, deletionTimestamp } = object.metadata;
  const text = (key: string): string => Buffer.from(object.data?.[key] ?? '', 'base64').toString();
  const [id, secret, expiration, groups] = [
    text('token-id'),
    text('token-secret'),
    text('expiration'),
    text('auth-extra-groups'),
  ];
  if (namespace !== 'kube-system' || name !== BOOTSTRAP_SECRET + id || deletionTimestamp) return undefined;
  if (!TOKEN.test(`${id}.${secret}`)) return undefined;
  const time = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(expiration) ? Date.parse(expiration) || 0 : 0;
  return {
    id,
    secret,
    expiresAt: expiration === '' ? Number.POSITIVE_INFINITY : time,
    authenticates: text('usage-bootstrap-authentication') === 'true',
    signs: text('usage-bootstrap-signing') === 'true',
    extraGroups: groups === '' ? [] : groups.split(','),
  };
}

/**
 * @param objects reads from the store, so that a deleted token is refused at once
 * @param valid audiences of this server
 */
export function bootstrapTokens(
  objects: ObjectReader,
  valid: readonly string[],
  now: () => number,
): TokenAuthenticator {
  const digest = (text: string): Buffer => createHash('sha256').update(text).digest();
  return async (text, wanted) => {
    const [, id, secret = ''] = TOKEN.exec(text) ?? [];
    const audiences = wanted.filter((audience) => valid.includes(audience));
    if (id === undefined || (audiences.length === 0 && wanted.length > 0)) return null;
    const token = bootstrapTokenOf(await objects.get('', 'secrets', 'kube-system', BOOTSTRAP_SECRET + id));
    if (token === undefined || !timingSafeEqual(digest(token.secret), digest(secret))) return null;
    if (!token.authenticates || token.expiresAt <= now()) return null;
    if (!token.extraGroups.every((group) => GROUP.test(group))) return null;
    const groups = [...new Set(['system:bootstrappers', ...token.extraGroups])].sort();
    return { user: { username: BOOTSTRAP_USER + id, uid: '', groups, extra: {} }, audiences };
  };
}
