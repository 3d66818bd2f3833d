// @module-tag extended
/** The commands that `lock` and `watch` run. All tests use the built keelctl, since they are about its streams and signals. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { isAlive } from '../../src/kube/node/host/processes.js';
import { keelctlProgram } from '../support/programs/ctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { PATIENCE_MS, untilPasses } from '../support/time/until.js';
import { needsSystem } from '../support/vitest/systems.js';

let cluster: Cluster;
let client: KeelClient;

beforeAll(async () => {
  cluster = await Cluster.start({ size: 1 });
  client = new KeelClient({ endpoints: cluster.endpoints, requestTimeoutMs: PATIENCE_MS });
});

afterAll(async () => {
  await client.close();
  await cluster.dispose();
});

/** Notes its process id, and works for as long as the test keeps the file `go`. */
const WORK = 'echo $$ >>pids; while [ -e go ]; do sleep 0.1; done';

/** Starts keelctl in a directory of its own, which has the script `work`. */
function start(...args: string[]) {
  const dir = mkdtempSync(join(tmpdir(), 'keel-child-'));
  writeFileSync(join(dir, 'go'), '');
  writeFileSync(join(dir, 'work'), WORK);
  const flags = [`--endpoints=${cluster.endpoints}`, '--dial-timeout=60s', '--command-timeout=60s'];
  const child = spawn(process.execPath, [keelctlProgram, ...flags, ...args], { cwd: dir, detached: true });
  onTestFinished(() => {
    child.kill('SIGKILL');
    rmSync(dir, { recursive: true, maxRetries: 5 });
  });
  const said = { out: '', err: '' };
  child.stdout.on('data', (chunk) => (said.out += chunk));
  child.stderr.on('data', (chunk) => (said.err += chunk));
  const pids = () => readFileSync(join(dir, 'pids'), 'utf8').trim().split('\n').map(Number);
  return {
    child,
    said,
    status: once(child, 'exit').then(([code]) => code as number | null),
    has: (name: string) => existsSync(join(dir, name)),
    finish: () => rmSync(join(dir, 'go')),
    working: () => pids().filter((pid) => isAlive(pid, '')),
    untilStarted: (count = 1) => untilPasses(async () => expect(pids()).toHaveLength(count)),
  };
}

const holders = async (name: string) => (await client.get(`${name}/`, { prefix: true })).kvs;

describe('a command under a lock', needsSystem('linux'), () => {
  test('is stopped with the children of its shell when the lease is revoked, and keelctl fails', async () => {
    const run = start('lock', 'revoked', '--', 'sh', '-c', '(sh work &); trap "exit 0" TERM; sh work & wait');
    await run.untilStarted(2);
    await client.lease.revoke((await holders('revoked'))[0]!.lease);
    expect(await run.status).toBe(1);
    expect(run.working()).toEqual([]);
    await untilPasses(async () => expect(run.said.err).toContain('the lock "revoked" was lost'));
  });

  test('gets the key and the fencing token of its own lock, also inside another lock', async () => {
    const show = 'echo $(dirname $ETCD_LOCK_KEY) $ETCD_LOCK_REV';
    const inner = `"$0" "$1" --endpoints=${cluster.endpoints} --command-timeout=60s lock inner -- sh -c '${show}'`;
    const run = start('lock', 'outer', '--', 'sh', '-c', `${show}; ${inner}`, process.execPath, keelctlProgram);
    expect(await run.status).toBe(0);
    await untilPasses(async () => expect(run.said.out).toMatch(/^outer (\d+)\ninner (?!\1\n)\d+\n$/));
  });

  test('is killed if it ignores SIGTERM after the key was deleted', async () => {
    const run = start('lock', 'deleted', '--', 'sh', '-c', `sh -c 'trap "touch told" TERM; . ./work'; true`);
    await run.untilStarted();
    await client.delete('deleted/', { prefix: true });
    expect(await run.status).toBe(1);
    expect([run.has('told'), run.working()]).toEqual([true, []]);
  });

  test('gets the SIGTERM of keelctl, and keeps the lock until its last process has cleaned up', async () => {
    const run = start('lock', 'stopped', '--', 'sh', '-c', `sh -c 'trap "touch told" TERM; . ./work'; true`);
    await run.untilStarted();
    run.child.kill('SIGTERM');
    await untilPasses(async () => expect(run.has('told')).toBe(true));
    expect(await holders('stopped')).toHaveLength(1);
    run.finish();
    expect(await run.status).toBe(255);
    expect(await holders('stopped')).toEqual([]);
  });

  test.each(['SIGKILL', 'SIGSTOP'] as const)('is stopped after keelctl got %s', async (signal) => {
    const run = start('lock', signal, '--ttl=5', '--', 'sh', '-c', 'sh work; true');
    await run.untilStarted();
    run.child.kill(signal);
    await untilPasses(async () => expect(run.working()).toEqual([]));
  });

  test('frees the lock when it ends, and its daemon lives on', async () => {
    const run = start('lock', 'daemon', '--', 'sh', '-c', 'sh work &');
    expect(await run.status).toBe(0);
    await run.untilStarted();
    expect([await holders('daemon'), run.working().length]).toEqual([[], 1]);
  });

  test('keeps the lock when the reader of its output has gone', async () => {
    const run = start('lock', 'reader', '--', 'sh', '-c', 'trap "" PIPE; while echo more; do sleep 0.1; done; sh work');
    run.child.stdout.destroy();
    await run.untilStarted();
    expect([run.child.exitCode, (await holders('reader')).length]).toEqual([null, 1]);
    run.finish();
    expect(await run.status).toBe(0);
  });
});

test.each([
  ['lock', 'held'],
  ['elect', 'led', 'me'],
])('keelctl %s without a command fails when its key is deleted', async (...args) => {
  const run = start(...args);
  await untilPasses(async () => expect(run.said.out).toContain(`${args[1]}/`));
  await client.delete(`${args[1]}/`, { prefix: true });
  expect(await run.status).toBe(1);
});

test('a watch goes on to its next event after its command has started a daemon', needsSystem('linux'), async () => {
  const { header } = await client.put('version', '1');
  await client.put('version', '2');
  await start('watch', 'version', `--rev=${header.revision}`, '--', 'sh', '-c', 'sh work &').untilStarted(2);
});
