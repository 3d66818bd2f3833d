// @module-tag extended
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { KeelClient } from '../../src/client/index.js';
import type { Kind } from '../support/servers/cluster/options.js';
import { Cluster } from '../support/servers/cluster.js';
import { Members } from '../support/servers/members.js';
import { until } from '../support/time/until.js';
import type { CertFiles } from '../support/tls/certificates.js';
import { Authority } from '../support/tls/certificates.js';
import { needs } from '../support/vitest/tiers.js';

/** The time within which the manual says that a connection ends. */
const PROMISED_MS = 15_000;
const HERE = { hosts: ['127.0.0.1'] };
const text = (path: string): string => readFileSync(path, 'utf8');

test('each kind of connection of a client ends within 15 s after its certificate is revoked, and no other', async () => {
  const ca = Authority.make();
  const members = new Members();
  onTestFinished(() => members.dispose().then(() => ca.remove()));
  const { cert: certFile, key: keyFile } = ca.issue('member', HERE);
  const member = await members.start({
    listenClientUrls: ['https://127.0.0.1:0'],
    listenMetricsUrls: ['https://127.0.0.1:0'],
    clientTls: { certFile, keyFile, trustedCaFile: ca.caFile, crlFile: ca.revoke('crl', []) },
  });
  await member.ready;
  const url = member.clientUrls[0]!;
  const watch = JSON.stringify({ create_request: { key: 'aw==' } });

  /** @returns what has happened to the connections so far */
  async function openAll({ cert, key }: CertFiles): Promise<string[]> {
    const tls = { ca: text(ca.caFile), cert: text(cert), key: text(key) };
    const events: string[] = [];
    const note = (event: string) => () => void events.push(event);
    const http1 = async (name: string, to: string, request: string): Promise<void> => {
      const socket = connect({ ...tls, host: '127.0.0.1', port: Number(new URL(to).port) });
      socket.on('error', () => {}).on('close', note(name));
      socket.write(request);
      await once(socket, 'data');
    };
    const post = `POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${watch.length}\r\n\r\n${watch}`;
    await http1('JSON watch', url, post);
    await http1('metrics', member.metricsUrls[0]!, 'GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n');

    const webSocket = new WebSocket(`${url.replace('https', 'wss')}/v3/watch`, tls);
    await once(webSocket.on('error', () => {}).on('close', note('WebSocket')), 'open');
    webSocket.send(watch);
    await once(webSocket, 'message');

    // This client ignores GOAWAY, and keeps its watch open.
    const session = connectHttp2(url, tls).on('error', () => {});
    session.once('goaway', note('GOAWAY')).on('close', note('gRPC watch'));
    const headers = { ':method': 'POST', ':path': '/etcdserverpb.Watch/Watch', 'content-type': 'application/grpc' };
    const stream = session.request({ ...headers, te: 'trailers' }).on('error', () => {});
    stream.write(Buffer.from('00000000050a030a016b', 'hex'));
    await once(stream, 'data');
    return events;
  }

  const stolen = ca.issue('stolen', {});
  const [ofStolen, ofKept] = [await openAll(stolen), await openAll(ca.issue('kept', {}))];
  ca.revoke('crl', [text(stolen.cert)]);
  // The time limit is the subject.
  await until(
    () => ofStolen.length === 5,
    () => `all to end, and not only ${ofStolen}`,
    PROMISED_MS,
  );
  expect(ofStolen[0]).toBe('GOAWAY');
  expect(ofKept).toEqual([]);
});

describe.each<[string, Kind[], object]>([
  ['frames', ['keel', 'keel', 'keel'], {}],
  ["etcd's protocol", ['keel', 'keel', 'etcd-3.7'], needs('etcd-3.7')],
])('between members that speak %s', (_, kinds, tier) => {
  /** Starts members that have their own certificates and CA files, for clients and for peers. */
  async function start() {
    const old = Authority.make('old');
    const next = Authority.make('next', join(old.dir, 'next'));
    const pathOf = (name: string, kind: string): string => join(old.dir, `${name}.${kind}`);
    const trust = (name: string, ...cas: Authority[]) =>
      writeFileSync(pathOf(name, 'cas'), cas.map((ca) => text(ca.caFile)).join(''));
    const certify = (name: string, ca: Authority): void => {
      const { cert, key } = ca.issue('issued', { commonName: name, ...HERE });
      writeFileSync(pathOf(name, 'cert'), text(cert));
      writeFileSync(pathOf(name, 'key'), text(key));
    };
    const crlFile = old.revoke('crl', []);
    const cluster = await Cluster.create({ kinds, tls: 'peers' });
    onTestFinished(() => cluster.dispose().then(() => old.remove()));
    const startAs = (name: string, i: number) => {
      trust(name, old, next);
      certify(name, old);
      const files = { 'cert-file': 'cert', 'key-file': 'key', 'trusted-ca-file': 'cas' };
      const flags = Object.entries(files).map(([flag, kind]) => `--peer-${flag}=${pathOf(name, kind)}`);
      // The last member never hears of a revocation, so only its peers can end its connections.
      return cluster.startAs(name, kinds[i]!, { flags: i < 2 ? [...flags, `--peer-crl-file=${crlFile}`] : flags });
    };
    await Promise.all(cluster.names.map(startAs));
    const clients = cluster.endpoints.map((endpoint) => new KeelClient({ endpoints: endpoint }));
    onTestFinished(() => Promise.all(clients.map((client) => client.close())).then(() => {}));
    const logOf = (name: string): string => text(join(cluster.dir, 'logs', `${name}.log`));
    return { old, next, pathOf, trust, certify, cluster, clients, logOf };
  }

  test('a revoked member gets no write from 15 s after the revocation', tier, async () => {
    const { old, pathOf, clients } = await start();
    const [first, revoked] = [clients[0]!, clients[2]!];
    await first.put('k', 'before');
    await revoked.get('k');
    old.revoke('crl', [text(pathOf('m3', 'cert'))]);
    await sleep(PROMISED_MS);
    await until(() => first.put('k', 'after').catch(() => false));
    await expect(revoked.put('own', 'write', { timeoutMs: 2000 })).rejects.toThrow();
    expect(String((await revoked.get('k', { serializable: true })).kvs[0]?.value)).toBe('before');
    expect((await first.get('own')).kvs).toEqual([]);
  });

  test('a change of the CA replaces the connections, and no link is lost', tier, async () => {
    const { next, trust, certify, cluster, clients, logOf } = await start();
    const terms = async () => [...(await cluster.statuses(10_000)).values()].map(({ raftTerm }) => raftTerm);
    await Promise.all(clients.map((client) => client.put('k', '')));
    const [termsBefore, logBytes] = [await terms(), cluster.names.map((name) => logOf(name).length)];
    for (const name of cluster.names) certify(name, next);
    // A dial that has begun with an old certificate must end before the next step.
    await sleep(5000);
    // The last member keeps the old CA, so its peers must make it dial anew.
    for (const name of ['m1', 'm2']) trust(name, next);
    const end = performance.now() + PROMISED_MS;
    await Promise.all(
      clients.map(async (client) => {
        while (performance.now() < end) await client.put('k', 'v').then(() => sleep(2));
      }),
    );
    expect(await terms()).toEqual(termsBefore);
    const logs = cluster.names.map((name, i) => logOf(name).slice(logBytes[i]));
    // A member has four connections with each of its two peers.
    for (const log of logs.slice(0, 2)) expect(log.split('no longer accepted').length - 1).toBeGreaterThanOrEqual(6);
    expect(logs.join('')).not.toContain('lost the connection to a remote peer');
  });
});
