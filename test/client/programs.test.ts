// @module-tag extended
/** Behaviour that shows only in a process of its own: uncaught errors, warnings, the exit, bundles. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { build as esbuild } from 'esbuild';
import { build as rolldown } from 'rolldown';
import { afterAll, describe, expect, it } from 'vitest';
import { KeelClient, Mutex, Op, Session } from '../../src/client/index.js';
import { REPO_ROOT } from '../support/programs/binaries.js';
import { codeOf, oneMember } from './one-member.js';

describe('programs that use the client', () => {
  const { cluster, connect } = oneMember('keel');
  const dir = mkdtempSync(join(tmpdir(), 'keel-programs-'));
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  const entry = join(REPO_ROOT, 'dist', 'client', 'index.js');

  function write(body: string, from = pathToFileURL(entry).href): string {
    const path = join(dir, 'program.mjs');
    const client = `const client = new KeelClient({ endpoints: ${JSON.stringify(cluster().endpoints)} });`;
    writeFileSync(path, `import { KeelClient, Mutex, Session } from ${JSON.stringify(from)};\n${client}\n${body}`);
    return path;
  }
  const run = (path: string) => promisify(execFile)(process.execPath, [path], { timeout: 60_000 });

  it('an exception of a listener is uncaught, and stops no listener, watch or renewal (W4)', async () => {
    const { stdout } = await run(
      write(`
        const seen = new Set();
        const see = (what) => seen.add(what).size === 6 && (console.log([...seen].sort().join()), client.close());
        process.on('uncaughtException', see);
        const first = client.watch('a').on('created', () => { throw 'created'; }).on('event', () => { throw 'event'; });
        first.on('event', () => see('same watch'));
        const second = client.watch('b').on('event', () => see('other watch'));
        const keepAlive = client.lease.keepAlive((await client.lease.grant(60)).id);
        keepAlive.on('renewed', () => { throw 'renewed'; }).on('renewed', () => see('same lease'));
        await Promise.all([first.created(), second.created()]);
        await client.put('a', '');
        await client.put('b', '').catch(() => {});`),
    );
    expect(stdout).toBe('created,event,other watch,renewed,same lease,same watch\n');
  });

  it('a failed watch without an error listener causes a warning, also if its listener comes late (W4)', async () => {
    const { stderr } = await run(
      write(`
        await client.put('c', '');
        await client.compact((await client.put('c', '')).header.revision);
        const ended = (watch) => new Promise((resolve) => watch.once('end', () => resolve(watch)));
        await ended(client.watch('c', { startRevision: 1 }).on('event', () => {}));
        (await ended(client.watch('c', { startRevision: 1 }))).on('event', () => {});
        client.watch('c').on('event', () => {});
        await client.close();`),
    );
    expect(stderr.match(/WARN_WATCH_FAILED.*/g)).toEqual(Array(2).fill(expect.stringContaining('has been compacted')));
  });

  it('close ends maps, registrations, locks and waits, so that the program exits in silence', async () => {
    const { stdout, stderr } = await run(
      write(`
        await client.text().live('x');
        await client.register('y', '');
        const session = await Session.open(client);
        const mutex = new Mutex(session, 'z');
        await mutex.lock();
        const waits = client.withLock('z', () => {}).catch((err) => err.code);
        const holds = client.withLock('w', () => client.close()).catch((err) => err.code);
        console.log(await waits, await holds);
        await mutex.unlock();
        await session[Symbol.asyncDispose]();
        await client[Symbol.asyncDispose]();`),
    );
    expect([stdout, stderr]).toEqual(['ERR_CANCELED ERR_CANCELED\n', '']);
  });

  it('examples/tracing.mjs makes a span of each call, below the span of its caller (D1)', async () => {
    const env = { ...process.env, ENDPOINTS: cluster().endpoints.join(), NO_COLOR: '1' };
    const { stdout } = await promisify(execFile)(process.execPath, [join(REPO_ROOT, 'examples', 'tracing.mjs')], {
      env,
    });
    const all = (pattern: RegExp) => [...stdout.matchAll(pattern)].map(([, text]) => text);
    expect(all(/^ {2}name: '(.*)'/gm)).toEqual(['etcdserverpb.KV/Range', 'etcdserverpb.KV/Txn', 'count a visit']);
    expect(new Set(all(/traceId: '(\w+)'/g)).size).toBe(1);
  });

  it('among hundreds of calls, the stack of an error shows the line that awaits it (E1)', async () => {
    const { stdout } = await run(
      write(`async function mine() { await client.get('a', { revision: 1e9 }); }
        const others = Array.from({ length: 200 }, () => client.get('a'));
        await mine().catch((err) => console.log(err.stack));
        await Promise.all(others); await client.close();`),
    );
    expect(stdout).toMatch(/^KeelError: .* future revision\n.*at async mine \(.*program\.mjs:3:/s);
  });

  it('the stack of an error shows the line that called, also without await (E1)', async () => {
    const { stdout } = await run(
      write(`function mine() { client.get('a', { revision: 1e9 }).catch((err) => { console.log(err.stack); client.close(); }); }
        mine();`),
    );
    expect(stdout).toMatch(
      /^KeelError: etcdserver: mvcc: required revision is a future revision\n.*at mine \(.*program\.mjs:3:/s,
    );
  });

  it.each([
    ['esbuild', 'esm'],
    ['esbuild', 'cjs'],
    ['rolldown', 'esm'],
    ['rolldown', 'cjs'],
  ] as const)('a bundle of %s in the format %s runs without node_modules (C7)', async (bundler, format) => {
    const input = write(
      `client.put('a', 'b').then(() => console.log('require' in globalThis)).finally(() => client.close());`,
      entry,
    );
    const file = join(dir, format === 'esm' ? 'bundle.mjs' : 'bundle.cjs');
    if (bundler === 'rolldown') await rolldown({ input, platform: 'node', output: { file, format } });
    else await esbuild({ entryPoints: [input], bundle: true, platform: 'node', format, outfile: file });
    expect(await run(file)).toEqual({ stdout: 'false\n', stderr: '' });
  });

  it.each<[string, (client: KeelClient, options: never) => unknown, object]>([
    ['endpoints', (_, options) => new KeelClient(options), { hosts: 'a:1' }],
    [
      'auth.name',
      (_, options) => new KeelClient(options),
      { endpoints: 'a:1', auth: { username: 'a', password: 'b' } },
    ],
    ['tls.ca', (_, options) => new KeelClient(options), { endpoints: 'a:1', ca: 'pem' }],
    ['prefix', (client, options) => client.delete('a', options), { isPrefix: true }],
    ['rangeEnd', (_, options) => Op.get('a', options), { range_end: 'b' }],
    ['lease', (_, options) => Op.put('a', '', options), { ttl: 10 }],
    ['startRevision', (client, options) => client.watch('a', options), { revision: 1 }],
    ['success', (client, options) => client.txn(options), { do: [] }],
    ['timeoutMs', (client, options) => client.auth.userList(options), { timeout: 60_000 }],
    ['isLearner', (client, options) => client.cluster.memberAdd([], options), { learner: true }],
    ['ttl', (client, options) => Session.open(client, options), { TTL: 1 }],
    ['signal', async (client, options) => new Mutex(await Session.open(client), 'a').lock(options), { timeoutMs: 1 }],
  ])('an option that stands for %s is refused with that spelling', async (meant, call, options) => {
    await expect(async () => call(connect(), options as never)).rejects.toThrow(`Did you mean ${meant}`);
  });

  it('a lease passed as the options argument is refused', async () => {
    expect(await codeOf(connect().put('a', '', 5n as never))).toBe('ERR_INVALID_ARGUMENT');
  });

  it('an unknown option that resembles no known one causes one warning, and the call continues (C6)', async () => {
    const { stderr } = await run(
      write(`for (const i of [1, 2]) await client.get('a', { traceId: i }); await client.close();`),
    );
    expect(stderr.match(/unknown option.*/g)).toEqual(['unknown option "traceId" has no effect']);
  });
});
