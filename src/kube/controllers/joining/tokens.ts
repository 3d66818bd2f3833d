/** Upkeep of bootstrap tokens. Source: Kubernetes, authenticating with bootstrap tokens. */
import { createHmac } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { BootstrapToken } from '../../apiserver/authn/bootstrap-tokens.js';
import { BOOTSTRAP_TOKEN_TYPE, bootstrapTokenOf } from '../../apiserver/authn/bootstrap-tokens.js';
import type { StartController } from '../../kit/index.js';
import { CONFIG_MAPS, keyOf, lookUp, on, orNull, runController, SECRETS, soonest } from '../../kit/index.js';
import { deleteSeen } from '../seen-objects.js';

const CLUSTER_INFO = 'kube-public/cluster-info';
/** Prefix of a token's id in the key of its signature. */
export const SIGNATURE_KEY = 'jws-kubeconfig-';

/** JWS with detached content (RFC 7515, appendix F). kubeadm compares the text, so the header's form is fixed. */
function signatureOf(content: string, { id, secret }: BootstrapToken): string {
  const encoded = (text: string): string => Buffer.from(text).toString('base64url');
  const header = encoded(JSON.stringify({ alg: 'HS256', kid: id }));
  return `${header}..${createHmac('sha256', secret)
    .update(`${header}.${encoded(content)}`)
    .digest('base64url')}`;
}

/** Signs `cluster-info` with each token, so that its holder can trust the authority named there. */
export const startBootstrapSigner: StartController = (context) => {
  const secrets = context.informers.of(SECRETS);
  const maps = context.informers.of(CONFIG_MAPS);
  return runController(context, {
    name: 'bootstrap-signer-controller',
    sources: [
      on(secrets, ({ type }) => (type === BOOTSTRAP_TOKEN_TYPE ? [CLUSTER_INFO] : [])),
      on(maps, (map) => (keyOf(map) === CLUSTER_INFO ? [CLUSTER_INFO] : [])),
    ],
    async sync() {
      const info = lookUp(maps, CLUSTER_INFO);
      const content = info?.data?.kubeconfig;
      if (info === undefined || content === undefined) return undefined;
      const now = context.clock.now();
      const tokens = secrets
        .list('kube-system')
        .flatMap((secret) => bootstrapTokenOf(secret) ?? [])
        .filter(({ signs, expiresAt }) => signs && expiresAt > now);
      const data = Object.fromEntries([
        ...Object.entries(info.data ?? {}).filter(([key]) => !key.startsWith(SIGNATURE_KEY)),
        ...tokens.map((token) => [SIGNATURE_KEY + token.id, signatureOf(content, token)]),
      ]);
      if (!isDeepStrictEqual(data, info.data)) {
        await orNull(context.client.resource(CONFIG_MAPS).update('kube-public', { ...info, data }));
      }
      return soonest(tokens.map(({ expiresAt }) => expiresAt - now));
    },
  });
};

/** Deletes expired tokens. */
export const startTokenCleaner: StartController = (context) => {
  const secrets = context.informers.of(SECRETS);
  return runController(context, {
    name: 'token-cleaner-controller',
    sources: [on(secrets, (secret) => (secret.type === BOOTSTRAP_TOKEN_TYPE ? [keyOf(secret)] : []))],
    async sync(key) {
      const secret = lookUp(secrets, key);
      const token = bootstrapTokenOf(secret);
      if (secret === undefined || token === undefined) return undefined;
      const left = token.expiresAt - context.clock.now();
      if (left > 0) return soonest([left]);
      await deleteSeen(context.client.resource(SECRETS), secret, { ifUnchanged: true });
      return undefined;
    },
  });
};
