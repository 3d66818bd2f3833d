import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createProxy } from 'node:http';
import type { IncomingHttpHeaders, OutgoingHttpHeaders, SecureServerOptions } from 'node:http2';
import { createSecureServer, createServer } from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { connect } from 'node:net';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { OtlpTracer } from '../../../src/base/env/tracing/otlp-tracer.js';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import { describeIsolated } from '../../support/network/isolated.js';
import { until } from '../../support/time/until.js';
import { Authority } from '../../support/tls/certificates.js';
import { extended } from '../../support/vitest/tiers.js';

const OTLP = 'OTEL_EXPORTER_OTLP';

async function listen(server: Server, path?: string): Promise<number> {
  onTestFinished(() => void server.close());
  await once(server.listen(path ? { path } : { host: '127.0.0.1', port: 0 }), 'listening');
  return (server.address() as AddressInfo).port;
}

/** Starts a collector that answers with each of its `refusals` first. It keeps the requests that it accepts as text. */
async function startCollector({ tls, path }: { tls?: SecureServerOptions; path?: string } = {}) {
  const seen = { text: '', headers: {} as IncomingHttpHeaders, refusals: [] as OutgoingHttpHeaders[] };
  const server = tls ? createSecureServer(tls) : createServer();
  server.on('stream', (stream, headers) => {
    const chunks: Buffer[] = [];
    stream.on('error', () => {}).on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('end', () => {
      if (stream.closed) return;
      if (seen.refusals.length > 0) return stream.respond(seen.refusals.shift(), { endStream: true });
      const body = Buffer.concat(chunks);
      seen.text += body[0] ? gunzipSync(body.subarray(5)) : body;
      seen.headers = headers;
      stream.respond({}, { waitForTrailers: true });
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': 0 })).end(Buffer.alloc(5));
    });
  });
  const port = await listen(server, path);
  return Object.assign(seen, { port, address: `127.0.0.1:${port}`, count: () => seen.text.split('a-span').length - 1 });
}

/** Ends some spans. @returns a function that gives the warnings so far */
async function trace(address: string, env: NodeJS.ProcessEnv = {}, spans = 1, key = 'a-key'): Promise<() => string> {
  const lines: LogLine[] = [];
  const settings = { address, serviceName: 'etcd', instanceId: '', samplingRate: 1e6 };
  const times = { OTEL_BSP_SCHEDULE_DELAY: '1', OTEL_BSP_EXPORT_TIMEOUT: '0', [`${OTLP}_TIMEOUT`]: '0' };
  const tracer = await OtlpTracer.open(settings, memoryLogger(lines), { ...times, ...env });
  onTestFinished(() => tracer?.close());
  for (let i = 0; i < spans; i++) {
    const span = tracer?.startCall('a-span', () => undefined, 1);
    span?.set({ key });
    span?.end(2);
  }
  return () => lines.map(({ msg, fields }) => `${msg}: ${fields.error}`).join('\n');
}

describeIsolated(import.meta.url, 'the export of spans', extended, () => {
  const ca = Authority.make();
  afterAll(() => ca.remove());
  const files = ca.issue('both', { commonName: 'both', hosts: ['127.0.0.1', 'collector.test'] });
  const tls = { cert: readFileSync(files.cert), key: readFileSync(files.key) };
  const trusting = { [`${OTLP}_CERTIFICATE`]: ca.caFile };

  test.each(['', 'localhost', 'dns:localhost', 'dns:///localhost', 'passthrough:///127.0.0.1', 'http://localhost'])(
    'reaches %s:PORT without the proxy',
    async (host) => {
      const collector = await startCollector();
      await trace(`${host}:${collector.port}`, { https_proxy: '127.0.0.1:1', http_proxy: '127.0.0.1:1' });
      await expect.poll(collector.count).toBe(1);
    },
  );

  test.each(['unix:', 'unix://', 'unix-abstract:'])('reaches %sPATH', async (scheme) => {
    const path = join(ca.dir, `socket-${scheme.length}`);
    const collector = await startCollector({ path: scheme.includes('abstract') ? `\0${path}` : path });
    await trace(scheme + path);
    await expect.poll(collector.count).toBe(1);
  });

  test.each([false, true])('reaches another host through HTTPS_PROXY (TLS: %s)', async (isSecure) => {
    const collector = await startCollector(isSecure ? { tls } : {});
    const asked: unknown[] = [];
    const proxy = createProxy().on('connect', ({ url, headers }, socket) => {
      asked.push(url, headers['proxy-authorization']);
      socket.on('error', () => {}).write('HTTP/1.1 200 OK\r\n\r\n');
      socket.pipe(connect(collector.port, '127.0.0.1').on('error', () => {})).pipe(socket);
    });
    const HTTPS_PROXY = `http://ann:p%40ss@127.0.0.1:${await listen(proxy)}`;
    await trace('collector.test:4317', { HTTPS_PROXY, ...(isSecure && trusting) }, 300);
    await expect.poll(collector.count).toBe(300);
    expect(asked).toEqual(['collector.test:4317', `Basic ${btoa('ann:p@ss')}`]);
  });

  test('presents a client certificate', async () => {
    const collector = await startCollector({ tls: { ...tls, ca: readFileSync(ca.caFile), requestCert: true } });
    const pair = { [`${OTLP}_TRACES_CLIENT_CERTIFICATE`]: files.cert, [`${OTLP}_TRACES_CLIENT_KEY`]: files.key };
    await trace(collector.address, { ...trusting, ...pair });
    await expect.poll(collector.count).toBe(1);
  });

  test.each([
    ['the collector has no TLS', '', trusting, {}],
    ['an https address has no TLS', 'https://', {}, {}],
    ['the collector has an unknown CA', 'https://', {}, { tls }],
    ['the collector wants a client certificate', '', trusting, { tls: { ...tls, requestCert: true } }],
    ['the CA file is missing', '', { [`${OTLP}_CERTIFICATE`]: join(ca.dir, 'missing') }, {}],
    ['the client key is not named', '', { [`${OTLP}_CLIENT_CERTIFICATE`]: files.cert }, {}],
    ['the client certificate is not named', '', { [`${OTLP}_CLIENT_KEY`]: files.key }, {}],
  ])('warns and sends nothing if %s', async (_, scheme, env, options) => {
    const collector = await startCollector(options);
    const warnings = await trace(scheme + collector.address, { ...env, [`${OTLP}_TIMEOUT`]: '200' });
    await expect.poll(warnings).toMatch(/spans are dropped|tracing is off/);
    expect(collector.text).toBe('');
  });

  test("reads the variables by Go's rules, and warns of bad ones without quoting them", async () => {
    const collector = await startCollector();
    const env = {
      [`${OTLP}_HEADERS`]: 'overridden=1',
      [`${OTLP}_TRACES_HEADERS`]: 'A = "b";c=d%2C ,secret,bad=secret%0Ax,e-bin=%ff',
      [`${OTLP}_COMPRESSION`]: 'gzip',
      [`${OTLP}_TRACES_TIMEOUT`]: '5s',
      OTEL_RESOURCE_ATTRIBUTES: 'query=a=b%20c,odd',
      OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT: '3',
    };
    const warnings = await trace(collector.address, env, 1, 'ab😀rest');
    await until(() => collector.count() === 1, 'the span');
    expect(collector.headers).toMatchObject({ a: '"b";c=d,', 'e-bin': '/w', 'grpc-encoding': 'gzip' });
    expect(collector.headers).not.toHaveProperty('overridden');
    expect(collector.text).toMatch(/a=b c.*ab😀(?!r)/s);
    expect(warnings().match(/is ignored/g)).toHaveLength(4);
    expect(warnings()).not.toContain('secret');
  });

  const retryInfo = btoa('\x1a\x2a\x0a\x28type.googleapis.com/google.rpc.RetryInfo');
  test.each([
    [{ 'grpc-status': 14 }, true],
    [{ ':status': 503 }, true],
    [{ 'grpc-status': 8, 'grpc-status-details-bin': retryInfo }, true],
    [{ 'grpc-status': 8 }, false],
    [{ 'grpc-status': 16 }, false],
  ])('retries after the response %j: %s', async (refusal, isRetried) => {
    const collector = await startCollector();
    collector.refusals.push(refusal);
    const warnings = await trace(collector.address);
    await until(() => collector.count() > 0 || warnings() !== '', 'the end of the export');
    expect(collector.count()).toBe(Number(isRetried));
  });

  test('delivers a burst, and warns once if the burst exceeds the queue', async () => {
    const collector = await startCollector();
    await trace(collector.address, {}, 5000);
    await expect.poll(collector.count).toBe(5000);
    const warnings = await trace(collector.address, {}, 5000, 'k'.repeat(1024));
    await expect.poll(() => warnings().match(/spans are dropped.*the queue is full/g)).toHaveLength(1);
  });
});
