import { createServer as createHttp } from 'node:http';
import { createServer as createHttp2 } from 'node:http2';
import { createServer as createHttps } from 'node:https';
import type { AddressInfo, Server } from 'node:net';
import { createServer as createTcp } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { REAL_CLOCK } from '../../../../src/kube/kit/index.js';
import type { CommandOutcome, ContainerAccess } from '../../../../src/kube/node/process/container-access.js';
import { runHook } from '../../../../src/kube/node/process/hook.js';
import { probe } from '../../../../src/kube/node/process/probe.js';

const host = '127.0.0.1';
const servers: Server[] = [];

const listen = async (server: unknown): Promise<number> => {
  servers.push(server as Server);
  await new Promise<void>((resolve) => void (server as Server).listen(0, host, resolve));
  return ((server as Server).address() as AddressInfo).port;
};

describe('probes and hooks', () => {
  let http: number;
  let https: number;
  let silent: number;
  let health: number;
  let closed: number;
  const asked: string[] = [];

  beforeAll(async () => {
    http = await listen(
      createHttp((request, response) => {
        const { url = '' } = request;
        const [, status = '200', to = ''] = url === '/loop' ? ['', '302', url] : url.split('/');
        asked.push(
          `${request.url} ${request.headers['user-agent']} ${request.headers.accept} ${request.headers['x-a']}`,
        );
        response.writeHead(Number(status), to === '' ? {} : { location: decodeURIComponent(to) });
        response.end('body');
      }),
    );
    const made = makeCertificate({ commonName: 'pod' });
    https = await listen(createHttps({ cert: made.cert, key: made.key }, (_, response) => response.end()));
    silent = await listen(createTcp((socket) => socket.on('error', () => {})));
    health = await listen(
      createHttp2().on('stream', (stream, headers) => {
        stream.on('error', () => {});
        if (headers[':path'] !== '/grpc.health.v1.Health/Check') return stream.close();
        const chunks: Buffer[] = [];
        stream.on('data', (chunk) => chunks.push(chunk as Buffer));
        stream.on('end', () => {
          const service = Buffer.concat(chunks).subarray(7).toString();
          const type = { 'content-type': 'application/grpc' };
          if (service === 'none') {
            return stream.respond({ ...type, 'grpc-status': '12', 'grpc-message': 'not%20here' }, { endStream: true });
          }
          const status = service === '' ? [0x08, 1] : service === 'down' ? [0x08, 2] : [];
          stream.respond(type, { waitForTrailers: true });
          stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
          stream.end(Buffer.from([0, 0, 0, 0, status.length, ...status]));
        });
      }),
    );
    const gone = createTcp();
    closed = await listen(gone);
    gone.close();
  });
  afterAll(() => {
    for (const server of servers) {
      (server as { closeAllConnections?(): void }).closeAllConnections?.();
      server.close();
    }
  });

  const access = (run: (command: readonly string[]) => Promise<CommandOutcome> = async () => ok): ContainerAccess => ({
    host,
    ports: new Map([['web', http]]),
    run,
  });
  const ok: CommandOutcome = { status: 0, output: '' };
  const look = async (spec: object, run?: (command: readonly string[]) => Promise<CommandOutcome>): Promise<string> => {
    const outcome = await probe({ timeoutSeconds: 5, ...spec }, access(run));
    return outcome.ok ? 'ok' : outcome.message;
  };

  test("an httpGet probe reports the server's response", async () => {
    const get = (path: string, more: object = {}) => look({ httpGet: { port: 'web', path, ...more } });
    expect(await get('/200')).toBe('ok');
    expect(await get('/302')).toBe('ok');
    expect(await get('/503')).toBe('HTTP probe failed with statuscode: 503');
    expect(await get('/404', { port: http })).toBe('HTTP probe failed with statuscode: 404');
    // It follows its own host only.
    expect(await get(`/302/${encodeURIComponent('/500')}`)).toBe('HTTP probe failed with statuscode: 500');
    expect(await get(`/302/${encodeURIComponent('http://elsewhere.invalid/500')}`)).toBe('ok');
    expect(await get('/loop')).toBe(`Get "http://${host}:${http}/loop": stopped after 10 redirects`);
    expect(await get('/200', { port: https, scheme: 'HTTPS' })).toBe('ok');
    expect(await get('/200', { port: 'none' })).toBe('port "none" not found');
    expect(await get('/x', { port: closed })).toBe(
      `Get "http://${host}:${closed}/x": dial tcp ${host}:${closed}: connect: connection refused`,
    );
    expect(await look({ timeoutSeconds: 0.2, httpGet: { port: silent, path: '/' } })).toBe(
      `Get "http://${host}:${silent}/": context deadline exceeded (Client.Timeout exceeded while awaiting headers)`,
    );
    asked.length = 0;
    const httpHeaders = [
      { name: 'X-A', value: '1' },
      { name: 'Accept', value: '' },
    ];
    await get('/200');
    await get('/200', { httpHeaders });
    expect(asked[0]).toMatch(/^\/200 kube-probe\/1\.\d+ \*\/\* undefined$/);
    expect(asked[1]).toMatch(/^\/200 kube-probe\/1\.\d+ undefined 1$/);
  });

  test('a tcpSocket probe reports whether the port is open', async () => {
    expect(await look({ tcpSocket: { port: silent } })).toBe('ok');
    expect(await look({ tcpSocket: { port: closed } })).toBe(`dial tcp ${host}:${closed}: connect: connection refused`);
  });

  test("an exec probe reports the command's result", async () => {
    const exec = { command: ['cat', '/x'] };
    expect(await look({ exec })).toBe('ok');
    expect(await look({ exec }, async () => ({ status: 1, output: 'cat: /x: No such file' }))).toBe(
      'cat: /x: No such file',
    );
    expect(await look({ exec, timeoutSeconds: 0.05 }, () => new Promise(() => {}))).toBe('command "cat /x" timed out');
    expect(await look({ exec }, () => Promise.reject(new Error('it is gone')))).toBe('it is gone');
  });

  test('a grpc probe reports the health status', async () => {
    const check = (service: string, port = health) => look({ timeoutSeconds: 2, grpc: { port, service } });
    expect(await check('')).toBe('ok');
    expect(await check('down')).toBe('service unhealthy (responded with "NOT_SERVING")');
    expect(await check('what')).toBe('service unhealthy (responded with "UNKNOWN")');
    expect(await check('none')).toBe(
      'error: this server does not implement the grpc health protocol (grpc.health.v1.Health): not here',
    );
    expect(await check('', closed)).toBe(
      `error: failed to connect service at "${host}:${closed}": dial tcp ${host}:${closed}: connect: connection refused`,
    );
    expect(await look({ timeoutSeconds: 0.2, grpc: { port: silent } })).toMatch(/^timeout: .* within 0\.2s/);
  });

  test('lifecycle hooks run', async () => {
    const hook = (handler: object, run?: (command: readonly string[]) => Promise<CommandOutcome>): Promise<string> =>
      runHook(handler, access(run), REAL_CLOCK).then(
        () => 'ok',
        (err) => err.message,
      );
    expect(await hook({ exec: { command: ['true'] } })).toBe('ok');
    expect(await hook({ exec: { command: ['sh', '-c', 'x'] } }, async () => ({ status: 2, output: 'no x' }))).toBe(
      `command 'sh -c x' exited with 2: no x`,
    );
    expect(await hook({ httpGet: { port: 'web', path: '/500' } })).toBe('ok');
    expect(await hook({ tcpSocket: { port: closed } })).toMatch('connection refused');
    expect(await hook({ sleep: { seconds: 0.01 } })).toBe('ok');
    expect(await hook({})).toBe('invalid handler');
  });
});
