import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import type { Trouble } from '../../../src/testing/tcp-proxy.js';
import { TcpProxy } from '../../../src/testing/tcp-proxy.js';
import { freePorts } from '../network/ports.js';
import { LONG_TIMEOUTS } from '../servers/cluster/etcdctl.js';
import { Cluster } from '../servers/cluster.js';
import { startTrial } from './fixture.js';

export const TOKEN_TTL_MS = 3000;

/** Starts one etcd with users and short-lived tokens. A trial's traffic passes proxies, and that of `client` does not. */
export async function linkedEtcd(etcd: 'etcd' | 'etcd-3.7', flags: string[] = []) {
  const cluster = await Cluster.create({ kind: 'etcd', etcd, size: 1, flags });
  onTestFinished(() => cluster.dispose());
  const member = cluster.member('m1');
  const [learnerPort] = (await freePorts(1)) as [number];
  const [clientLink, toEtcd, toLearner] = await Promise.all([
    proxyTo(member.clientPort),
    proxyTo(member.peerPort),
    proxyTo(learnerPort),
  ]);
  const keyFile = join(cluster.dir, 'jwt.key');
  writeFileSync(keyFile, 'the key that signs the tokens');
  member.process.spec.flags.push(
    ...['--initial-advertise-peer-urls', urlOf(toEtcd.port), '--initial-cluster', `m1=${urlOf(toEtcd.port)}`],
    ...['--bcrypt-cost=4', `--auth-token=jwt,priv-key=${keyFile},sign-method=HS256,ttl=${TOKEN_TTL_MS}ms`],
  );
  await cluster.restart('m1');
  const client = new KeelClient({
    endpoints: [member.endpoint],
    auth: { name: 'root', password: 'secret' },
    requestTimeoutMs: 30_000,
  });
  onTestFinished(() => client.close());
  await client.auth.userAdd('root', 'secret');
  await client.auth.userGrantRole('root', 'root');
  await client.auth.enable();

  const links = { client: [clientLink], peer: [toEtcd, toLearner] };
  return {
    cluster,
    client,
    trial: (...more: string[]) =>
      startTrial([
        ...['--endpoints', urlOf(clientLink.port), '--user=root:secret', '--data-dir', join(cluster.dir, 'trial')],
        ...['--listen-peer-urls', urlOf(learnerPort), '--initial-advertise-peer-urls', urlOf(toLearner.port)],
        ...[...LONG_TIMEOUTS, '--yes', '-w', 'json', '--compare-interval=300ms', ...more],
      ]),
    spoil(port: keyof typeof links, trouble: Trouble): void {
      for (const proxy of links[port]) proxy.spoil(null, trouble);
    },
    heal(port: keyof typeof links): void {
      for (const proxy of links[port]) proxy.heal();
    },
  };
}

const urlOf = (port: number): string => `http://127.0.0.1:${port}`;

async function proxyTo(port: number): Promise<TcpProxy> {
  const proxy = await TcpProxy.start(port);
  onTestFinished(() => proxy.close());
  return proxy;
}
