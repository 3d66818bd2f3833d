// @module-tag extended
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../../src/client/index.js';
import { freePorts } from '../../support/network/ports.js';
import { startTestMember } from '../rpc/support/member.js';

const urlOf = (port: number): string => `http://127.0.0.1:${port}`;

/** Passes HTTP on to `target`, and answers 400 to all else, as nginx and HAProxy do. `hasErrorPages` is nginx's proxy_intercept_errors. */
async function startProxy(port: number, target: number, hasErrorPages: boolean): Promise<void> {
  const proxy = createServer(({ method, url: path, headers }, answer) => {
    const far = request({ host: '127.0.0.1', port: target, method, path, headers, agent: false }, (response) => {
      const { statusCode = 502 } = response;
      if (hasErrorPages && statusCode >= 300) return void answer.writeHead(statusCode).end('a page of the proxy');
      answer.writeHead(statusCode, response.headers).flushHeaders();
      response.on('error', () => answer.destroy()).pipe(answer);
    });
    far.on('error', () => (answer.headersSent ? answer.destroy() : answer.writeHead(502).end()));
    answer.on('close', () => far.destroy());
    answer.req.pipe(far);
  });
  await once(proxy.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    proxy.close();
    proxy.closeAllConnections();
  });
}

test.each([
  ['both are behind an HTTP proxy', [true, true], false],
  ['one is behind an HTTP proxy', [true, false], false],
  ['both are behind a proxy with its own error pages', [true, true], true],
  ['one is behind a proxy with its own error pages', [true, false], true],
])('two members form a cluster, also after a restart, if %s', async (_name, isProxied, hasErrorPages) => {
  const ports = await freePorts(4);
  const members = isProxied.map((proxied, i) => {
    const [port, front] = [ports[i]!, ports[proxied ? i + 2 : i]!];
    return { name: `m${i}`, port, front, peerUrls: [urlOf(front)] };
  });
  for (const { port, front } of members) if (front !== port) await startProxy(front, port, hasErrorPages);
  const initialCluster = members.map(({ name, peerUrls }) => ({ name, peerUrls }));
  const running = await Promise.all(
    members.map(({ name, port, peerUrls }) =>
      startTestMember({ name, initialCluster, advertisePeerUrls: peerUrls }, { listenPeerUrls: [urlOf(port)] }),
    ),
  );
  onTestFinished(async () => void (await Promise.all(running.map((member) => member.stop()))));
  running[0] = await running[0]!.restart();
  for (const { endpoint } of running) {
    const client = new KeelClient({ endpoints: endpoint });
    await client.put('from', endpoint);
    expect((await client.get('from')).kvs[0]?.value.toString()).toBe(endpoint);
    await client.close();
  }
  // Neither may stop for an entry that an etcd would apply otherwise.
  const [a, b] = running.map(({ keel }) => keel.member);
  expect([a?.inside.hub.runsEtcd(b!.memberId), b?.inside.hub.runsEtcd(a!.memberId)]).toEqual([false, false]);
});
