/** Creates a bootstrap token in a running cluster, and the `kubeadm join` line for it. */
import { createHash, randomInt, X509Certificate } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { parse } from 'yaml';
import { canonicalHost } from '../../base/util/net/addresses.js';
import { timeText } from '../api/time-text.js';
import { BOOTSTRAP_SECRET, BOOTSTRAP_TOKEN_TYPE, JOINING_GROUP } from '../apiserver/authn/bootstrap-tokens.js';
import { SIGNATURE_KEY } from '../controllers/joining/tokens.js';
import { CONFIG_MAPS, fromKubeconfig, HttpApiClient, orNull, SECRETS } from '../kit/index.js';

/** Longest wait for the controllers' signature; a new leader may need 15 s to take over. */
const SIGNED_MS = 30_000;

export interface JoinCommand {
  readonly line: string;
  /** The line names a loopback address, which other machines cannot reach. */
  readonly isLocal: boolean;
}

/**
 * @param kubeconfig path; default: as kubectl finds it
 * @param ttlMs lifetime of the token
 * @throws Error with the way out
 */
export async function joinCommand(kubeconfig: string | undefined, ttlMs: number): Promise<JoinCommand> {
  const client = new HttpApiClient(fromKubeconfig(kubeconfig));
  const secrets = client.resource(SECRETS);
  const random = (length: number): string => Array.from({ length }, () => randomInt(36).toString(36)).join('');
  const [id, secret] = [random(6), random(16)];
  const expiresAt = Math.ceil((Date.now() + ttlMs) / 1000) * 1000;
  try {
    await secrets.create('kube-system', {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: BOOTSTRAP_SECRET + id },
      type: BOOTSTRAP_TOKEN_TYPE,
      stringData: {
        'token-id': id,
        'token-secret': secret,
        expiration: timeText(expiresAt),
        'usage-bootstrap-authentication': 'true',
        'usage-bootstrap-signing': 'true',
        'auth-extra-groups': JOINING_GROUP,
      },
    });
    for (const until = Math.min(expiresAt, Date.now() + SIGNED_MS); Date.now() < until; await sleep(100)) {
      const { data = {} } = (await orNull(client.resource(CONFIG_MAPS).get('kube-public', 'cluster-info'))) ?? {};
      if (data[SIGNATURE_KEY + id] !== undefined) return commandOf(data.kubeconfig ?? '', `${id}.${secret}`);
    }
    await orNull(secrets.delete('kube-system', BOOTSTRAP_SECRET + id));
    throw new Error(
      expiresAt <= Date.now()
        ? 'the token expired before it could be used; choose a longer --ttl'
        : 'cluster-info was not signed; --controllers of the server must include kubeadm-objects and bootstrap-signer',
    );
  } finally {
    client.close();
  }
}

function commandOf(clusterInfo: string, token: string): JoinCommand {
  const { server, 'certificate-authority-data': ca } = parse(clusterInfo).clusters[0].cluster;
  const key = new X509Certificate(Buffer.from(ca, 'base64')).publicKey.export({ type: 'spki', format: 'der' });
  const hash = createHash('sha256').update(key).digest('hex');
  const { hostname, port } = new URL(server);
  return {
    line: `kubeadm join ${hostname}:${port || 443} --token ${token} --discovery-token-ca-cert-hash sha256:${hash}`,
    isLocal: /^(127\.[\d.]+|::1|localhost)$/.test(canonicalHost(hostname)),
  };
}
