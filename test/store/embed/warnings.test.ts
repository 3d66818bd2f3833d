// @module-tag extended
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { JsonLogger } from '../../../src/base/env/logs/json-logger.js';
import { KeelClient } from '../../../src/client/index.js';
import { freePorts } from '../../support/network/ports.js';
import { Authority } from '../../support/tls/certificates.js';
import { ctl, useMembers } from './members.js';

const { path, start } = useMembers();

async function metricsAt(url: string, prefix: string): Promise<Record<string, number>> {
  const lines = (await (await fetch(`${url}/metrics`)).text()).split('\n').filter((line) => line.startsWith(prefix));
  return Object.fromEntries(
    lines.map((line) => line.slice(prefix.length).split(/ (?=\S+$)/)).map(([name, value]) => [name, Number(value)]),
  );
}

test('each certificate of a member has a metric for its expiry, and one that expires soon is logged', async () => {
  const ca = Authority.make('ca', path('certs'));
  const server = ca.issue('server', { commonName: 'server', notAfter: Date.now() + 86_400_000 });
  const peer = ca.issue('peer', { commonName: 'peer' });
  const lines: string[] = [];
  const member = await start('m', {
    logger: new JsonLogger({ outputs: [(line) => lines.push(line)] }),
    listenClientUrls: ['https://127.0.0.1:0'],
    listenPeerUrls: ['https://127.0.0.1:0'],
    listenMetricsUrls: ['http://127.0.0.1:0'],
    clientTls: { certFile: server.cert, keyFile: server.key, trustedCaFile: ca.caFile },
    peerTls: { certFile: peer.cert, keyFile: peer.key, trustedCaFile: ca.caFile },
  });
  const expected = [server.cert, peer.cert, ca.caFile].map((file) => {
    const { subject, serialNumber, validTo } = new X509Certificate(readFileSync(file));
    const labels = `{file=${JSON.stringify(file)},common_name="${subject.slice(3)}",serial="${serialNumber.toLowerCase()}"}`;
    return [labels, Date.parse(validTo) / 1000];
  });
  const found = await metricsAt(member.metricsUrls[0]!, 'keel_certificate_expiration_timestamp_seconds');
  expect(found).toEqual(Object.fromEntries(expected));
  expect(lines.filter((line) => line.includes('expires soon')).map((line) => JSON.parse(line).file)).toEqual([
    server.cert,
  ]);
});

test('a member without a quorum tells its term and last index without a login, also after a restart', async () => {
  const peerUrls = (await freePorts(2)).map((port) => [`http://127.0.0.1:${port}`]);
  const initialCluster = peerUrls.map((urls, i) => ({ name: `m${i}`, peerUrls: urls }));
  const run = (i: number) => start(`m${i}`, { listenPeerUrls: peerUrls[i]!, config: { initialCluster } });
  const [first, second] = await Promise.all([run(0), run(1)]);
  await ctl(first, 'user', 'add', 'root:secret');
  await ctl(first, 'auth', 'enable');
  await second.stop();
  await expect.poll(() => first.member.hasLeader).toBe(false);
  const { raft } = first.member.inside;
  const position = { term: raft.term, last_index: raft.lastIndex, last_term: raft.log.term(raft.lastIndex) };
  expect(position.last_index).toBeGreaterThan(5);
  expect(await metricsAt(first.clientUrls[0]!, 'keel_raft_')).toEqual(position);
  await first.stop();

  const alone = await run(0);
  const url = alone.clientUrls[0]!;
  const client = new KeelClient({ endpoints: url, auth: { name: 'root', password: 'secret' } });
  const version = fetch(`${url}/version`).then(({ status }) => ({ status, hasLeader: alone.member.hasLeader }));
  expect(await metricsAt(url, 'keel_raft_')).toEqual(position);
  // All other requests wait until the member is ready.
  const put = client.put('key', 'value');
  await run(1);
  expect(await version).toEqual({ status: 200, hasLeader: true });
  await put;
  await client.close();
});
