/**
 * `npm run suite -- system`: uses Keel as a newcomer does, on the system that runs this program. It needs nothing but Node.
 * KEEL_TEST_PROGRAM names the `dist/cli/keel.js` of an installed package, and `--tutorial` adds the tutorial's commands.
 * The folder's name has a space and letters outside of ASCII, as the names of users have.
 */
import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, get } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { pathToFileURL } from 'node:url';
import { inspect, promisify } from 'node:util';
import type { LogLine } from '../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../src/base/util/interfaces/log.js';
import type { RunningMember } from '../../src/index.js';
import { stepsOf } from '../support/docs/docs.js';
import { run as runPage } from '../support/docs/docs-shell.js';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { until } from '../support/time/until.js';
import { suiteArgs } from './suite-args.js';

/** Imports an entry point of the package under test by its name, as a user's program does. */
const load = <T>(name: string): Promise<T> => import(pathToFileURL(createRequire(KEEL_PROGRAM).resolve(name)).href);
const { memberDefaults, startMember } = await load<typeof import('../../src/index.js')>('keel');
const { KeelClient } = await load<typeof import('../../src/client/index.js')>('keel/client');
const { fromKubeconfig, HttpApiClient, PODS } = await load<typeof import('../../src/kube/kit/index.js')>('keel/kube');

const { tutorial } = suiteArgs('usage: npm run suite -- system [--tutorial]\n', { tutorial: { type: 'boolean' } });

const PATIENCE_MS = 120_000;
const NAMES = ['a', 'b', 'c'];
/** Logged by a member at the end of a clean stop. */
const STOPPED = 'closed the member';

const dir = mkdtempSync(join(tmpdir(), 'keel Jürgen Иван '));
const urls = (await freePorts(9)).map((port) => `http://127.0.0.1:${port}`);
const endpoints = `--endpoints=${urls.slice(0, 3)}`;
const children: ChildProcess[] = [];
let output = '';

const cli = (name: string): string => join(dirname(KEEL_PROGRAM), `${name}.js`);
const read = (file: string): string => (existsSync(join(dir, file)) ? readFileSync(join(dir, file), 'utf8') : '');
const stops = (name: string): number => read(`${name}.log`).split(STOPPED).length - 1;

async function run(program: string, ...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [cli(program), ...args], { cwd: dir })).stdout.trim();
}

/** Starts `keel ...args`, and waits until it has printed `ready`. */
async function start(ready: RegExp, ...args: string[]): Promise<ChildProcess> {
  const child = spawn(process.execPath, [cli('keel'), ...args], { cwd: dir, stdio: ['ignore', 'pipe', 'pipe'] });
  children.push(child);
  output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  await eventually(() => ready.test(output) || child.exitCode !== null);
  assert.match(output, ready);
  return child;
}

/** Retries until `condition` neither throws nor is false. */
async function eventually(condition: () => boolean | Promise<boolean>): Promise<void> {
  let last: unknown = 'none';
  const holds = async () => {
    try {
      return await condition();
    } catch (err) {
      last = err;
      return false;
    }
  };
  await until(holds, () => `${condition}; the last error was ${inspect(last)}`, PATIENCE_MS);
}

/** Without `fetch`, whose socket options Wine 8 refuses. */
async function page(url: string): Promise<string> {
  return text((await once(get(url, { agent: false }), 'response'))[0]);
}

async function step(name: string, body: () => Promise<void>): Promise<void> {
  await body();
  console.log(`ok  Node ${process.version}: ${name}`);
}

const put = (key: string) => eventually(async () => (await run('keelctl', endpoints, 'put', key, 'значение')) === 'OK');

async function hasKeys(url: string | undefined, ...keys: string[]): Promise<void> {
  const list = () => run('keelctl', `--endpoints=${url}`, 'get', '', '--prefix');
  await eventually(async () => (await list()) === keys.map((key) => `${key}\nзначение`).join('\n'));
}

async function programs(): Promise<void> {
  const members = NAMES.map((name, i) => ({
    name,
    listenClientUrls: urls[i],
    listenPeerUrls: urls[3 + i],
    flags: { 'log-level': 'info', 'log-outputs': join(dir, `${name}.log`) },
  }));
  writeFileSync(join(dir, 'cluster.config.json'), JSON.stringify({ dataDir: 'data', members }));
  let runner = await start(/starting 3 members/, 'cluster', 'up');
  await step('three members start and take a write', () => put('1'));
  await step('a killed member restarts, and has what it missed', async () => {
    await run('keel', 'cluster', 'kill', 'a');
    await put('2');
    await run('keel', 'cluster', 'restart', 'a');
    await hasKeys(urls[0], '1', '2');
  });
  await step('keelctl saves a snapshot, and defragments', async () => {
    await run('keelctl', `--endpoints=${urls[0]}`, 'snapshot', 'save', 'backup.db');
    await run('keelctl', endpoints, '--command-timeout=60s', 'defrag');
    await put('3');
  });
  await step('keel cluster stop ends the members cleanly', async () => {
    await Promise.all([once(runner, 'exit'), run('keel', 'cluster', 'stop')]);
    assert.deepEqual([runner.exitCode, ...NAMES.map(stops)], [0, 1, 1, 1]);
  });
  await step('members keep their data, and end cleanly when their parent is killed', async () => {
    runner = await start(/starting 3 members/, 'cluster', 'up');
    for (const url of urls.slice(0, 3)) await hasKeys(url, '1', '2', '3');
    runner.kill('SIGKILL');
    await eventually(() => NAMES.every((name) => stops(name) === 2));
  });
  await step('keelutl restores the snapshot, and keel server serves it', async () => {
    await run('keelutl', 'snapshot', 'restore', 'backup.db', `--data-dir=${join(dir, 'restored')}`);
    const flags = ['--data-dir=restored', `--advertise-client-urls=${urls[6]}`, `--listen-client-urls=${urls[6]}`];
    await start(/ready to serve/, 'server', ...flags, `--listen-peer-urls=${urls[7]}`);
    await hasKeys(urls[6], '1', '2');
    assert.match(await page(`${urls[6]}/ui/`), /<html/);
    assert.match(await page(`${urls[6]}/metrics`), /^etcd_server_has_leader 1$/m);
  });
  await step('a second member on the same folder is refused', async () => {
    const flags = ['--listen-peer-urls', '--listen-client-urls', '--advertise-client-urls'];
    const second = run('keel', 'server', '--data-dir=restored', ...flags.map((flag) => `${flag}=http://127.0.0.1:0`));
    await assert.rejects(second, /another process has it open/);
  });
}

/** Small limits make the members cut their logs, write checkpoints, and replace a store by a snapshot. */
async function library(): Promise<void> {
  const peerUrls = (await freePorts(3)).map((port) => [`http://127.0.0.1:${port}`]);
  const initialCluster = NAMES.map((name, i) => ({ name, peerUrls: peerUrls[i]! }));
  const tuning = {
    ...memberDefaults().tuning,
    walSegmentBytes: 64 << 10,
    checkpointRows: 20,
    checkpointIntervalMs: 200,
  };
  const small = { initialCluster, tuning, snapshotCount: 20, snapshotCatchUpEntries: 5, maxWals: 1 };
  const lines: LogLine[] = [];
  const open = (i: number): Promise<RunningMember> =>
    startMember({
      config: { ...small, name: NAMES[i]!, dataDir: join(dir, 'library', NAMES[i]!) },
      listenPeerUrls: peerUrls[i]!,
      listenClientUrls: [],
      logger: memoryLogger(lines),
    });
  const members = await Promise.all([0, 1, 2].map(open));
  await Promise.all(members.map(({ ready }) => ready));
  await members.pop()!.stop();
  const writer = new KeelClient({ endpoints: 'local', dialer: members[0]!.dialer });
  const count = (msg: string): number => lines.filter((line) => line.msg.includes(msg)).length;
  let keys = 0;
  await eventually(async () => {
    for (let i = 0; i < 20; i++, keys++) await writer.put(`key${keys}`, 'x'.repeat(8192));
    return keys >= 200 && count('wrote an index checkpoint') >= 4;
  });
  members.push(await open(2));
  const reader = new KeelClient({ endpoints: 'local', dialer: members[2]!.dialer });
  await eventually(async () => (await reader.get('key', { prefix: true, countOnly: true })).count >= keys);
  await Promise.all([writer.close(), reader.close()]);
  for (const member of members) await member.stop();
  assert(count('applied snapshot') > 0, 'the third member caught up without a snapshot');
  const troubles = lines.filter(({ level, fields }) => level === 'error' || /EPERM|EBUSY|EACCES/.test(inspect(fields)));
  assert.deepEqual(troubles, []);
  rmSync(join(dir, 'library'), { recursive: true });
}

/** The AWS SDK is installed in its newest versions, which may have left this Node behind. */
async function s3(): Promise<void> {
  const signatures: unknown[] = [];
  const server = createServer((request, response) => {
    signatures.push(request.headers.authorization);
    response.writeHead(404).end('<Error><Code>NoSuchBucket</Code><Message>there is no such bucket</Message></Error>');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^AWS_|_PROXY$/i.test(name))),
    AWS_ENDPOINT_URL: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    AWS_ACCESS_KEY_ID: 'key',
    AWS_SECRET_ACCESS_KEY: 'secret',
    AWS_EC2_METADATA_DISABLED: 'true',
  };
  const list = promisify(execFile)(process.execPath, [cli('keelutl'), 'backup', 'list', 's3://bucket/keel'], { env });
  await assert.rejects(list, /no such bucket|NoSuchBucket/).finally(() => server.close());
  assert.match(String(signatures[0]), /^AWS4-HMAC-SHA256 Credential=key\//);
}

async function kube(): Promise<void> {
  await start(/KUBECONFIG/, 'kube', '--nodes=2', '--data-dir=kube', `--secure-port=${new URL(urls[8]!).port}`);
  const api = new HttpApiClient(fromKubeconfig(join(dir, 'kube', 'admin.kubeconfig')));
  const pods = api.resource(PODS);
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web', namespace: 'default' },
    spec: { containers: [{ name: 'c', image: 'nginx' }] },
  };
  await eventually(async () => (await pods.create('default', pod)) !== undefined);
  await eventually(async () => (await pods.get('default', 'web')).status?.phase === 'Running');
  api.close();
}

console.log(`${process.platform} ${process.arch}, Node ${process.version}`);
try {
  await programs();
  await step('the library cuts logs, writes checkpoints and catches up from a snapshot', library);
  await step('the S3 client signs a request and reads the response', s3);
  await step('keel kube runs a pod on simulated nodes', kube);
  if (tutorial) await step('the tutorial works', () => runPage(stepsOf('docs/tutorial.md')));
} catch (err) {
  console.error(`${output}\nfailed: the system test on Node ${process.version}; files and logs are in ${dir}\n`, err);
  process.exitCode = 1;
}
const running = children.filter((child) => child.exitCode === null && child.signalCode === null);
await Promise.all(running.map((child) => child.kill('SIGKILL') && once(child, 'exit')));
if (process.exitCode === undefined) rmSync(dir, { recursive: true, maxRetries: 10 });
process.exit();
