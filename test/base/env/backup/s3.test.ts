import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, request } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Duplex } from 'node:stream';
import { pipeline } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import fc from 'fast-check';
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { openS3 } from '../../../../src/base/env/backup/s3/index.js';
import type { ListPage, ObjectStoreOptions, StoredObject } from '../../../../src/base/util/interfaces/object-store.js';
import { describeIsolated } from '../../../support/network/isolated.js';
import { Cluster } from '../../../support/servers/cluster.js';
import type { Seaweedfs } from '../../../support/servers/seaweedfs.js';
import { ACCESS_KEY, BUCKET, S3_PORT, SECRET_KEY, startSeaweedfs } from '../../../support/servers/seaweedfs.js';
import { until, untilPasses } from '../../../support/time/until.js';
import { needs } from '../../../support/vitest/tiers.js';

const MIB = 1024 * 1024;
const FAULTS = ['none', 'slow down', 'internal error', 'lost request', 'lost answer', 'half an answer'] as const;
type Fault = (typeof FAULTS)[number] | 'silence';

function open(prefix: string, options: ObjectStoreOptions = {}, silenceMs?: number) {
  const store = openS3(`s3://${BUCKET}/${prefix}`, options, silenceMs);
  onTestFinished(() => store.close());
  return {
    put: promisify(store.put.bind(store)),
    read: promisify(store.read.bind(store)),
    list: (prefix: string) => promisify<StoredObject[]>((done) => store.list(prefix, done))(),
    page: (page: ListPage) => promisify<StoredObject[]>((done) => store.list('', done, page))(),
    delete: promisify(store.delete.bind(store)),
    close: () => store.close(),
    upload(name: string) {
      const { write, finish, abort } = store.upload(name);
      return { write: promisify(write), finish: promisify(finish), abort };
    },
  };
}

async function serve(handler: (req: IncomingMessage, res: ServerResponse) => void): Promise<string> {
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function refuse(res: ServerResponse, status: number, code: string, message = 'Try again.'): void {
  res.writeHead(status).end(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`);
}

/** Puts a proxy in front of the server. Each request meets the next of `faults`. */
async function proxy() {
  const line = { faults: [] as Fault[], requests: [] as IncomingMessage[], completionMs: 0 };
  const url = await serve(async (req, res) => {
    line.requests.push(req);
    const fault = line.faults.shift();
    const body = await buffer(req);
    if (req.method === 'POST' && req.url!.includes('uploadId'))
      await new Promise((resolve) => setTimeout(resolve, line.completionMs));
    if (fault === 'silence') return;
    if (fault === 'lost request') return res.destroy();
    if (fault === 'slow down') return refuse(res, 503, 'SlowDown');
    if (fault === 'internal error') return refuse(res, 500, 'InternalError');
    const onward = request({
      host: '127.0.0.1',
      port: S3_PORT,
      method: req.method,
      path: req.url,
      headers: req.headers,
    });
    const [answer] = (await once(onward.end(body), 'response')) as [IncomingMessage];
    const bytes = await buffer(answer);
    if (fault === 'lost answer') return res.destroy();
    res.writeHead(answer.statusCode!, answer.headers);
    if (fault !== 'half an answer' || bytes.length === 0) return res.end(bytes);
    res.write(bytes.subarray(0, bytes.length >> 1), () => res.destroy());
  });
  vi.stubEnv('AWS_ENDPOINT_URL', url);
  return line;
}

function writeTemporary(text: string): string {
  const dir = mkdtempSync(join(tmpdir(), 'keel-aws-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'file'), text);
  return join(dir, 'file');
}

/** Makes a server with a private CA the endpoint. It accepts every request. */
async function serveTls(): Promise<{ cert: string; port: number }> {
  const dir = dirname(writeTemporary(''));
  const key = join(dir, 'key');
  const cert = join(dir, 'cert');
  const subject = ['-subj', '/CN=s3', '-addext', 'subjectAltName=IP:127.0.0.1'];
  const args = ['req', '-x509', '-newkey', 'ed25519', '-nodes', '-keyout', key, '-out', cert, ...subject];
  execFileSync('openssl', args, { stdio: 'ignore' });
  const tls = createTlsServer({ key: readFileSync(key), cert: readFileSync(cert) }, async (req, res) => {
    await buffer(req);
    res.end();
  });
  await once(tls.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void tls.close().closeAllConnections());
  const { port } = tls.address() as AddressInfo;
  vi.stubEnv('AWS_ENDPOINT_URL', `https://127.0.0.1:${port}`);
  return { cert, port };
}

function forget(...variables: string[]): void {
  for (const name of variables) vi.stubEnv(name, undefined);
}

describeIsolated(import.meta.url, 'S3 works as the destination of backups', needs('weed'), () => {
  let server: Seaweedfs;
  beforeAll(async () => {
    server = await startSeaweedfs();
  });
  afterAll(() => server?.stop());
  beforeEach(() => {
    for (const [name, value] of Object.entries(server.env)) vi.stubEnv(name, value);
    for (const name of ['AWS_CONFIG_FILE', 'AWS_SHARED_CREDENTIALS_FILE']) vi.stubEnv(name, writeTemporary(''));
  });
  afterEach(() => vi.unstubAllEnvs());

  test('generated calls do what they do in a map, although requests fail and answers are lost', async () => {
    const line = await proxy();
    const step = fc.record({
      verb: fc.constantFrom('put', 'upload', 'read', 'list', 'delete'),
      name: fc.constantFrom('a', 'log/1', 'log/2 +%&<ü'),
      bytes: fc.uint8Array({ maxLength: 20 }).map((bytes) => Buffer.from(bytes)),
      offset: fc.nat(25),
      length: fc.nat(25),
      fault: fc.constantFrom(...FAULTS),
    });
    let runs = 0;
    const property = fc.asyncProperty(fc.array(step, { minLength: 8, maxLength: 12 }), async (steps) => {
      const store = open(`generated/${runs++} +%&ü`);
      const model = new Map<string, Buffer>();
      for (const { verb, name, bytes, offset, length, fault } of steps) {
        line.faults = [fault];
        const stored = model.get(name);
        if (verb === 'put' || verb === 'upload') model.set(name, stored ?? bytes);
        if (verb === 'put') await store.put(name, bytes);
        else if (verb === 'upload') {
          const upload = store.upload(name);
          await upload.write(bytes.subarray(0, offset));
          await upload.write(bytes.subarray(offset));
          await upload.finish();
        } else if (verb === 'delete') {
          model.delete(name);
          await store.delete(name);
        } else if (verb === 'list') {
          const prefix = name.slice(0, offset % 5);
          const names = [...model.keys()].filter((key) => key.startsWith(prefix)).sort();
          expect(await store.list(prefix)).toMatchObject(
            names.map((key) => ({ name: key, size: model.get(key)!.length })),
          );
        } else if (stored)
          expect(await store.read(name, offset, length)).toEqual(stored.subarray(offset, offset + length));
        else await expect(store.read(name, offset, length)).rejects.toMatchObject({ code: 'ENOENT' });
      }
    });
    await fc.assert(property, { numRuns: 8, endOnFailure: true });
  });

  test('a large object goes in parts, and is visible only when it is finished', async () => {
    const line = await proxy();
    const store = open('large');
    const bytes = randomBytes(18 * MIB);
    const upload = store.upload('snapshot');
    line.faults = ['none', 'lost answer', 'slow down'];
    for (let at = 0; at < bytes.length; at += 3 * MIB) await upload.write(bytes.subarray(at, at + 3 * MIB));
    expect(await store.list('')).toEqual([]);
    await upload.finish();
    const parts = line.requests.flatMap((req) => /partNumber=(\d)/.exec(req.url!)?.[1] ?? []);
    expect(parts).toEqual(['1', '1', '1', '2', '3']);
    expect((await store.read('snapshot', 0, 20 * MIB)).equals(bytes)).toBe(true);
  });

  test('an upload that is given up has its parts deleted', async () => {
    const line = await proxy();
    const store = open('given-up');
    const upload = store.upload('snapshot');
    await upload.write(Buffer.alloc(9 * MIB));
    upload.abort();
    await expect.poll(() => line.requests.find((req) => req.method === 'DELETE')?.url).toContain('uploadId=');
    expect(await store.list('')).toEqual([]);
  });

  test('a list has all pages, and nothing of a prefix that begins alike', async () => {
    const store = open('paged');
    await open('paged-too').put('0', Buffer.alloc(0));
    const names = Array.from({ length: 1020 }, (_, i) => String(i).padStart(4, '0'));
    for (let at = 0; at < names.length; at += 20) {
      await Promise.all(names.slice(at, at + 20).map((name) => store.put(name, Buffer.alloc(0))));
    }
    const line = await proxy();
    expect((await open('paged').list('')).map(({ name }) => name)).toEqual(names);
    const page = await open('paged').page({ after: names[0]!, limit: names.length - 2 });
    expect(page.map(({ name }) => name)).toEqual(names.slice(1, -1));
    expect(line.requests.at(-1)!.url).toContain('continuation-token=');
  });

  test('a download that breaks off several times is tried again', async () => {
    const line = await proxy();
    const store = open('broken-off');
    await store.put('a', Buffer.from('whole'));
    line.faults = Array(4).fill('half an answer');
    expect(String(await store.read('a', 0, 100))).toBe('whole');
  });

  test.each([400, 404, 405, 501])(
    'a server that answers %d to a conditional write gets plain writes',
    async (status) => {
      const conditions: unknown[] = [];
      const url = await serve(async (req, res) => {
        await buffer(req);
        conditions.push(req.headers['if-none-match']);
        if (req.headers['if-none-match'] === undefined) res.end();
        else refuse(res, status, 'NotImplemented');
      });
      vi.stubEnv('AWS_ENDPOINT_URL', url);
      const store = open('plain');
      for (const name of ['a', 'b']) await store.put(name, Buffer.from('x'));
      expect(conditions).toEqual(['*', undefined, undefined]);
    },
  );

  test.each(['RequestTimeout', 'ExpiredToken', 'BadDigest', 'IncompleteBody', 'KMS.ThrottlingException'])(
    'writes stay conditional after a 400 with the code %s',
    async (code) => {
      let fails = true;
      const conditions = new Set<unknown>();
      const url = await serve(async (req, res) => {
        await buffer(req);
        conditions.add(req.headers['if-none-match']);
        if (fails) refuse(res, 400, code);
        else res.end();
      });
      vi.stubEnv('AWS_ENDPOINT_URL', url);
      const store = open('conditional');
      await expect(store.put('a', Buffer.from('x'))).rejects.toThrow(code);
      fails = false;
      await store.put('a', Buffer.from('x'));
      expect([...conditions]).toEqual(['*']);
    },
  );

  test.each([
    [2, ['*', '*', '*', '*']],
    [Number.POSITIVE_INFINITY, ['*', '*', '*', '*', undefined, undefined]],
  ])('a conditional write that meets %d conflicts is repeated until it is stored', async (conflicts, expected) => {
    const conditions: unknown[] = [];
    const url = await serve(async (req, res) => {
      await buffer(req);
      const condition = req.headers['if-none-match'];
      if (conditions.push(condition) <= conflicts && condition) refuse(res, 409, 'ConditionalRequestConflict');
      else res.end();
    });
    vi.stubEnv('AWS_ENDPOINT_URL', url);
    const store = open('conflict');
    for (const name of ['a', 'b']) await store.put(name, Buffer.from('x'));
    expect(conditions).toEqual(expected);
  });

  test.each([
    [1, ['1 *', '2 *']],
    [Number.POSITIVE_INFINITY, ['1 *', '2 *', '3 *', '4 *', '4 undefined']],
  ])(
    'an upload whose completion meets a conflict fails, and a new one is stored after %d',
    async (conflicts, expected) => {
      let uploads = 0;
      const completions: string[] = [];
      const url = await serve(async (req, res) => {
        await buffer(req);
        const query = new URLSearchParams(req.url!.split('?')[1]);
        if (query.has('uploads')) return res.end(`<Result><UploadId>${++uploads}</UploadId></Result>`);
        if (req.method !== 'POST') return res.end();
        const condition = req.headers['if-none-match'];
        const isConflict = completions.push(`${query.get('uploadId')} ${condition}`) <= conflicts && condition;
        return isConflict ? refuse(res, 409, 'ConditionalRequestConflict') : res.end('<Result></Result>');
      });
      vi.stubEnv('AWS_ENDPOINT_URL', url);
      const store = open('conflict');
      const uploadOnce = async (): Promise<void> => {
        const upload = store.upload('a');
        await upload.write(Buffer.alloc(8 * MIB));
        await upload.finish();
      };
      for (let i = 0; i < Math.min(conflicts, 3); i++) await expect(uploadOnce()).rejects.toThrow('Conflict');
      await uploadOnce();
      expect(completions).toEqual(expected);
    },
  );

  test('a SOCKS address in ALL_PROXY is ignored with one warning, which has no password', async () => {
    let proxied = 0;
    const proxyUrl = await serve((_, res) => res.end(void proxied++));
    vi.stubEnv('ALL_PROXY', proxyUrl.replace('http://', 'socks5h://user:secret@'));
    const warnings: string[] = [];
    const store = open('socks', { onWarning: (text) => warnings.push(text) });
    for (const name of ['a', 'b']) await store.put(name, Buffer.from('x'));
    expect([proxied, (await store.list('')).length]).toEqual([0, 2]);
    expect(warnings).toEqual([
      'ALL_PROXY is ignored: it names a socks5h proxy, and only http:// and https:// are supported',
    ]);
  });

  test('a request that meets silence is tried again', async () => {
    const line = await proxy();
    vi.stubEnv('AWS_MAX_ATTEMPTS', '10');
    line.faults = ['silence'];
    await open('silent', {}, 1000).put('a', Buffer.from('x'));
    expect(await open('silent').list('')).toMatchObject([{ name: 'a', size: 1 }]);
  });

  test('the completion of an upload may be silent for longer than other requests', async () => {
    const line = await proxy();
    vi.stubEnv('AWS_MAX_ATTEMPTS', '10');
    line.completionMs = 3000;
    const upload = open('slow-completion', {}, 2000).upload('a');
    await upload.write(Buffer.alloc(8 * MIB));
    await upload.finish();
    expect(await open('slow-completion').list('')).toMatchObject([{ name: 'a', size: 8 * MIB }]);
  });

  test('a refusal is not retried, and names the object but no credentials', async () => {
    let requests = 0;
    const url = await serve((_, res) => {
      requests++;
      refuse(res, 403, 'InvalidAccessKeyId', `${ACCESS_KEY} with ${SECRET_KEY} is unknown`);
    });
    vi.stubEnv('AWS_ENDPOINT_URL', url);
    await expect(open('p').put('a', Buffer.alloc(1))).rejects.toThrow(
      /^cannot write s3:\/\/backups\/p\/a: InvalidAccessKeyId: \[hidden\] with \[hidden\] is unknown$/,
    );
    expect(requests).toBe(1);
  });

  test('a patient reader outlasts more SlowDown than the SDK does, and says so', async () => {
    const line = await proxy();
    const waits: string[] = [];
    const store = open('busy', { onWait: (reason) => waits.push(reason) });
    await store.put('a', Buffer.from('x'));
    line.faults = Array(4).fill('slow down');
    expect([String(await store.read('a', 0, 1)), waits]).toEqual(['x', ['S3 responds with 503 SlowDown']]);
  });

  test.each([
    [403, 'AccessDenied', 'ERR_S3_DENIED'],
    [403, 'InvalidObjectState', 'ERR_S3_OBJECT'],
    [404, 'NoSuchBucket', 'ERR_S3'],
  ])('the response %d %s to a read has the code %s', async (status, name, code) => {
    vi.stubEnv('AWS_ENDPOINT_URL', await serve((_, res) => refuse(res, status, name)));
    await expect(open('p').read('a', 0, 1)).rejects.toMatchObject({ code });
  });

  test('small and large objects are created with the headers for server-side encryption', async () => {
    const asked: unknown[] = [];
    const url = await serve(({ headers }, res) => {
      asked.push([headers['x-amz-server-side-encryption'], headers['x-amz-server-side-encryption-aws-kms-key-id']]);
      refuse(res, 403, 'AccessDenied');
    });
    vi.stubEnv('AWS_ENDPOINT_URL', url);
    const store = open('p', { sse: 'aws:kms', sseKmsKeyId: 'key' });
    await expect(store.put('a', Buffer.alloc(1))).rejects.toThrow('--backup-s3-sse');
    await expect(store.upload('b').write(Buffer.alloc(8 * MIB))).rejects.toThrow('AccessDenied');
    expect(asked).toEqual(Array(2).fill(['aws:kms', 'key']));
  });

  test('the flags for server-side encryption reach the uploads of a real member', async () => {
    const asked: unknown[] = [];
    const url = await serve(({ method, headers }, res) => {
      if (method !== 'PUT') return void res.end('<ListBucketResult></ListBucketResult>');
      asked.push([headers['x-amz-server-side-encryption'], headers['x-amz-server-side-encryption-aws-kms-key-id']]);
      refuse(res, 403, 'AccessDenied');
    });
    const flags = [`--backup-url=s3://${BUCKET}/p`, '--backup-s3-sse=aws:kms', '--backup-s3-sse-kms-key-id=key'];
    const cluster = await Cluster.start({ size: 1, flags, env: { ...server.env, AWS_ENDPOINT_URL: url } });
    onTestFinished(() => cluster.dispose());
    expect(await until(() => asked[0])).toEqual(['aws:kms', 'key']);
  });

  test('a credentials file that was replaced is read again', async () => {
    forget('AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY');
    const keys = (secret: string) =>
      `[default]\naws_access_key_id = ${ACCESS_KEY}\naws_secret_access_key = ${secret}\n`;
    const file = writeTemporary(keys('old'));
    vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', file);
    const store = open('replaced');
    await expect(store.list('')).rejects.toThrow('SignatureDoesNotMatch');
    writeFileSync(file, keys(SECRET_KEY));
    await untilPasses(() => store.list(''), { interval: 300 });
  });

  test('a request goes through HTTP_PROXY, with the bucket in the host name if the profile asks for that', async () => {
    const urls: string[] = [];
    const proxyUrl = await serve((req, res) => {
      urls.push(req.url!);
      res.end();
    });
    vi.stubEnv('http_proxy', proxyUrl);
    vi.stubEnv('AWS_ENDPOINT_URL', 'http://s3.test:9000');
    vi.stubEnv('AWS_CONFIG_FILE', writeTemporary('[default]\ns3 =\n  addressing_style = virtual\n'));
    await open('p').put('a', Buffer.alloc(1));
    expect(urls).toEqual([expect.stringMatching(/^http:\/\/backups\.s3\.test:9000\/p\/a/)]);
  });

  test('every request through HTTP_PROXY is addressed to the proxy, also a large one', async () => {
    const asked: string[] = [];
    const proxyUrl = await serve(async (req, res) => {
      asked.push(`${req.url!.split('?')[0]} ${(await buffer(req)).length}`);
      res.end();
    });
    vi.stubEnv('http_proxy', proxyUrl);
    vi.stubEnv('AWS_ENDPOINT_URL', 'http://s3.test:9000');
    const store = open('p');
    const sizes = [1, 3 * MIB, 1];
    for (const size of sizes) await store.put('a', Buffer.alloc(size));
    expect(asked).toEqual(sizes.map((size) => `http://s3.test:9000/backups/p/a ${size}`));
  });

  test('a server with a private CA is trusted by AWS_CA_BUNDLE, and not otherwise', async () => {
    const { cert } = await serveTls();
    await expect(open('p').put('a', Buffer.alloc(1))).rejects.toThrow('self-signed certificate');
    vi.stubEnv('AWS_CA_BUNDLE', cert);
    await open('p').put('a', Buffer.alloc(1));
  });

  test('requests through HTTPS_PROXY share a tunnel, which ends when the store is closed', async () => {
    const { cert, port } = await serveTls();
    const tunnels: Duplex[] = [];
    const proxyServer = createServer().on('connect', (_, from) => {
      tunnels.push(from);
      const to = connect(port, '127.0.0.1', () => from.write('HTTP/1.1 200 OK\r\n\r\n'));
      pipeline(from, to, from, () => from.destroy());
    });
    await once(proxyServer.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void proxyServer.close());
    vi.stubEnv('https_proxy', `127.0.0.1:${(proxyServer.address() as AddressInfo).port}`);
    forget('no_proxy', 'NO_PROXY');
    vi.stubEnv('AWS_CA_BUNDLE', cert);
    const store = open('p');
    for (const size of [1, 3 * MIB, 1, 1]) await store.put('a', Buffer.alloc(size));
    expect(tunnels).toHaveLength(1);
    store.close();
    await expect.poll(() => tunnels[0]!.destroyed).toBe(true);
  });

  test('the server checks the signature', async () => {
    vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'wrong');
    await expect(open('p').list('')).rejects.toThrow('SignatureDoesNotMatch');
  });

  test('missing credentials are explained', async () => {
    forget('AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY');
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
    await expect(open('p').list('')).rejects.toThrow(/no AWS credentials were found.*AWS_ACCESS_KEY_ID/);
  });

  test.each([
    ['AWS_CONTAINER_CREDENTIALS_FULL_URI', 'Pod Identity', () => serve((_, res) => refuse(res, 400, 'AccessDenied'))],
    ['AWS_WEB_IDENTITY_TOKEN_FILE', 'the web identity', () => writeTemporary('token')],
    ['AWS_CONFIG_FILE', 'credential_process', () => writeTemporary('[default]\ncredential_process = false\n')],
  ])('a source of credentials in %s that fails is named', async (variable, source, value) => {
    forget('AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY');
    vi.stubEnv('AWS_EC2_METADATA_DISABLED', 'true');
    vi.stubEnv(variable, await value());
    await expect(open('p').list('')).rejects.toThrow(source);
  });

  test('a profile gives the credentials, the region and the endpoint', async () => {
    const line = await proxy();
    const endpoint = process.env.AWS_ENDPOINT_URL!.replace('127.0.0.1', 'localhost');
    forget('AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_ENDPOINT_URL');
    const keys = `[ops]\naws_access_key_id = ${ACCESS_KEY}\naws_secret_access_key = ${SECRET_KEY}\n`;
    vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', writeTemporary(keys));
    vi.stubEnv('AWS_CONFIG_FILE', writeTemporary(`[profile ops]\nregion = eu-north-1\nendpoint_url = ${endpoint}\n`));
    vi.stubEnv('AWS_PROFILE', 'ops');
    await open('profile').put('a', Buffer.alloc(1));
    expect(line.requests[0]!.url).toMatch(/^\/backups\/profile\/a/);
    expect(line.requests[0]!.headers.authorization).toContain('/eu-north-1/s3/');
  });

  test.each([
    ['has only settings', ''],
    ['has other keys', 'aws_access_key_id = other\naws_secret_access_key = other\n'],
  ])('the keys in the variables are used beside a profile that %s', async (_, keys) => {
    const line = await proxy();
    vi.stubEnv('AWS_CONFIG_FILE', writeTemporary(`[profile ops]\nregion = eu-north-1\n${keys}`));
    vi.stubEnv('AWS_PROFILE', 'ops');
    await open('beside').put('a', Buffer.alloc(1));
    expect(line.requests[0]!.headers.authorization).toMatch(new RegExp(`=${ACCESS_KEY}/\\d+/eu-north-1/`));
  });

  test('a web identity token is exchanged for credentials', async () => {
    let asked = new URLSearchParams();
    const sts = await serve(async (req, res) => {
      asked = new URLSearchParams(String(await buffer(req)));
      const keys = `<AccessKeyId>${ACCESS_KEY}</AccessKeyId><SecretAccessKey>${SECRET_KEY}</SecretAccessKey>`;
      const result = `<AssumeRoleWithWebIdentityResult><Credentials>${keys}</Credentials></AssumeRoleWithWebIdentityResult>`;
      res.end(`<AssumeRoleWithWebIdentityResponse>${result}</AssumeRoleWithWebIdentityResponse>`);
    });
    forget('AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY');
    vi.stubEnv('AWS_ENDPOINT_URL_STS', sts);
    vi.stubEnv('AWS_ROLE_ARN', 'arn:aws:iam::123456789012:role/backup');
    vi.stubEnv('AWS_WEB_IDENTITY_TOKEN_FILE', writeTemporary('token-of-the-pod'));
    await open('identity').put('a', Buffer.alloc(1));
    expect(asked.get('WebIdentityToken')).toBe('token-of-the-pod');
  });
});
