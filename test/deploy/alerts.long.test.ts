/** A real Prometheus with the rules of deploy/monitoring scrapes real members, first healthy ones and then ones with a fault. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { KeelClient, Op } from '../../src/client/index.js';
import { freePorts } from '../support/network/ports.js';
import { findProgram } from '../support/programs/binaries.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { diverge } from '../support/servers/cluster/diverge.js';
import type { ClusterOptions } from '../support/servers/cluster.js';
import { Cluster } from '../support/servers/cluster.js';
import { needsSystem } from '../support/vitest/systems.js';
import { needs } from '../support/vitest/tiers.js';
import { ALERTS_FILE, dashboardQueries } from './monitoring.js';

const MINUTE = 60_000;
const AS_SHIPPED = readFileSync(ALERTS_FILE, 'utf8');
/** The same thresholds, with times that let a fault show in seconds. */
const HURRIED = AS_SHIPPED.replace(/for: \d+m/g, 'for: 3s').replace(/\[[25]m\]/g, '[20s]');

function folder(): string {
  const dir = mkdtempSync(join(tmpdir(), 'keel-alerts-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

function run(program: string, ...args: string[]): void {
  const child = spawn(program, args, { stdio: 'ignore' });
  const exited = once(child, 'exit');
  onTestFinished(async () => void (child.kill('SIGKILL') && (await exited)));
}

/** Starts a cluster, a client, and a Prometheus that scrapes the cluster. */
async function watched(options: Partial<ClusterOptions>, rules = HURRIED, interval = '2s') {
  const cluster = await Cluster.start({ kind: 'keel', size: 1, heartbeatMs: 100, electionMs: 2000, ...options });
  onTestFinished(() => cluster.dispose());
  const client = new KeelClient({ endpoints: cluster.endpoints, requestTimeoutMs: 30_000 });
  onTestFinished(() => client.close());
  const dir = folder();
  const config = {
    global: { scrape_interval: interval, evaluation_interval: interval },
    rule_files: ['alerts.yaml'],
    scrape_configs: [{ job_name: 'keel', static_configs: [{ targets: cluster.endpoints }] }],
  };
  writeFileSync(join(dir, 'alerts.yaml'), rules);
  writeFileSync(join(dir, 'config.yaml'), JSON.stringify(config));
  const address = `127.0.0.1:${await freePorts(1)}`;
  const flags = [
    `--config.file=${dir}/config.yaml`,
    `--storage.tsdb.path=${dir}/data`,
    `--web.listen-address=${address}`,
  ];
  run(findProgram('prometheus') as string, ...flags);
  const query = async (expr: string): Promise<{ metric: Record<string, string> }[]> => {
    const answer = await fetch(`http://${address}/api/v1/query?query=${encodeURIComponent(expr)}`);
    return ((await answer.json()) as { data: { result: never } }).data.result;
  };
  await expect
    .poll(() => query('up == 1'), { timeout: 2 * MINUTE, interval: 500 })
    .toHaveLength(cluster.members.length);
  /** Alerts that have fired at any time. */
  const fired = async () =>
    (await query('last_over_time(ALERTS{alertstate="firing"}[1h])')).map(({ metric }) => metric.alertname);
  const fires = (...alerts: string[]) =>
    expect.poll(fired, { timeout: 3 * MINUTE, interval: 1000 }).toEqual(expect.arrayContaining(alerts));
  return { cluster, client, query, fired, fires };
}

/** Repeats a call until the end of the test, whether it fails or not. */
function keep(pauseMs: number, call: (i: number) => Promise<unknown>): void {
  let goesOn = true;
  onTestFinished(() => {
    goesOn = false;
  });
  void (async () => {
    for (let i = 0; goesOn; i++) await Promise.all([call(i).catch(() => {}), sleep(pauseMs)]);
  })();
}

function certificate(days: number) {
  const dir = folder();
  const files = { cert: join(dir, 'cert.pem'), key: join(dir, 'key.pem') };
  const args = `req -x509 -newkey rsa:2048 -nodes -subj /CN=member -days ${days}`.split(' ');
  execFileSync('openssl', [...args, '-out', files.cert, '-keyout', files.key], { stdio: 'ignore' });
  return files;
}

/** Library that delays each sync of a process by 0.7 s once the file in SLOW_WHEN exists. */
const SLOW_DISK = `
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>
static int slowly(long call, int fd) {
  if (access(getenv("SLOW_WHEN"), F_OK) == 0) usleep(700000);
  return syscall(call, fd);
}
int fsync(int fd) { return slowly(SYS_fsync, fd); }
int fdatasync(int fd) { return slowly(SYS_fdatasync, fd); }
`;

describe('beside a real Prometheus', { ...needsSystem('linux'), ...needs('prometheus'), timeout: 15 * MINUTE }, () => {
  test('no alert fires in ten minutes of healthy load, and each query of the dashboard has data', async () => {
    const dir = folder();
    const flags = [`--backup-url=${pathToFileURL(dir)}`, '--memory-budget=256MiB', '--auto-compaction-retention=1m'];
    const options = { size: 3, flags: [...flags, '--audit-log-path=/dev/null'], certificate: certificate(365) };
    const { client, query, fired } = await watched(options, AS_SHIPPED, '15s');
    keep(1000, async () => {
      for await (const _ of client.watch('jobs/', { prefix: true }));
    });
    keep(250, (i) => client.put(`jobs/${i % 100}`, 'x'.repeat(500)));
    keep(500, () => client.get('jobs/', { prefix: true }));
    keep(2000, async () => client.put('alive', '', { lease: (await client.lease.grant(5)).id }));
    keep(10_000, () => client.lease.revoke(404n));
    await sleep(10.5 * MINUTE);
    expect(await fired()).toEqual([]);
    expect(await query('max(etcd_mvcc_put_total) > 1500')).toHaveLength(1);
    for (const expr of dashboardQueries('keel')) expect(await query(expr), expr).not.toEqual([]);
  });

  test('the alerts of a cluster fire as it changes its leader and loses its members', async () => {
    const { cluster, fired, fires } = await watched({ size: 3 });
    for (let i = 0; i < 5; i++) {
      const leader = await cluster.leader();
      const other = [...(await cluster.statuses(5000))].find(([name]) => name !== leader)?.[1];
      const id = BigInt(other?.memberId ?? 0).toString(16);
      await runKeelctl({ args: ['--endpoints', cluster.endpoints.join(','), 'move-leader', id] });
    }
    await fires('KeelLeaderChangesOften');
    await cluster.kill9('m3');
    await fires('KeelMemberDown', 'KeelPeerUnreachable');
    await cluster.kill9('m2');
    keep(500, () =>
      fetch(`http://${cluster.member('m1').endpoint}/v3/kv/put`, { method: 'POST', body: '{"key":"YQ=="}' }),
    );
    await fires('KeelNoLeader', 'KeelCallsFail');
    expect(await fired()).not.toContain('KeelClusterDown');
    await cluster.kill9('m1');
    await fires('KeelClusterDown');
  });

  test('the alert of a diverged member fires', async () => {
    const { cluster, fires } = await watched({ size: 3, flags: ['--on-disk-damage=stop'] });
    await diverge(cluster, 'm1');
    await fires('KeelMemberDiverged');
  });

  test('the alert of a withheld vote fires if a member has lost its log and finds no leader', async () => {
    const { cluster, fires } = await watched({ size: 3 });
    for (const name of cluster.names) await cluster.stop(name);
    const { dataDir, process: member } = cluster.member('m1');
    rmSync(join(dataDir, 'member', 'wal'), { recursive: true });
    member.start();
    await fires('KeelVoteWithheld');
  });

  test('the alerts of a slow disk fire', needs('cc'), async () => {
    const dir = folder();
    const env = { LD_PRELOAD: join(dir, 'slow.so'), SLOW_WHEN: join(dir, 'slow') };
    execFileSync(findProgram('cc') as string, ['-shared', '-fPIC', '-x', 'c', '-o', env.LD_PRELOAD, '-'], {
      input: SLOW_DISK,
    });
    const { client, fires } = await watched({ env });
    writeFileSync(env.SLOW_WHEN, '');
    keep(100, () => client.put('key', 'value'));
    await fires('KeelSlowWalDisk', 'KeelSlowStoreDisk');
  });

  test('a member that is short of CPU raises the alert of its main thread, and none of its disk', async () => {
    const { cluster, client, fired, fires } = await watched({ baseDir: '/dev/shm' }, HURRIED, '4s');
    for (let i = 0; i < 100; i++) {
      await client.txn({ success: Array.from({ length: 100 }, (_, j) => Op.put(`jobs/${i}/${j}`, 'x'.repeat(100))) });
    }
    for (let i = 0; i < availableParallelism(); i++) run('sh', '-c', 'while :; do :; done');
    const newest = {
      key: btoa('jobs/'),
      range_end: btoa('jobs0'),
      limit: 1,
      sort_target: 'MOD',
      sort_order: 'DESCEND',
    };
    const list = { method: 'POST', body: JSON.stringify({ ...newest, serializable: true }) };
    for (let i = 0; i < 8; i++)
      keep(0, async () => (await fetch(`http://${cluster.endpoints[0]}/v3/kv/range`, list)).text());
    keep(20, () => client.put('orders', 'x'));
    await fires('KeelMainThreadBusy');
    await sleep(10_000);
    expect((await fired()).filter((alert) => alert?.includes('Disk'))).toEqual([]);
  });

  test('the alerts of the memory budget and of the quota fire as the store fills', async () => {
    const { client, fired, fires } = await watched({
      flags: ['--memory-budget=96MiB', '--quota-backend-bytes=30000000'],
    });
    const fill = (i: number) =>
      client.txn({ success: Array.from({ length: 100 }, (_, j) => Op.put(`${i}/${j}`.padEnd(2000), '')) });
    for (let i = 0; i < 125; i++) await fill(i);
    await fires('KeelMemoryBudgetTooSmall', 'KeelQuotaNearlyFull');
    expect(await fired()).not.toContain('KeelAlarmRaised');
    keep(50, (i) => fill(1000 + i));
    await fires('KeelAlarmRaised');
  });

  test('the alert of a members file that is missing fires', async () => {
    const { cluster, fires } = await watched({});
    const { name, process: member } = cluster.members[0]!;
    await cluster.stop(name);
    member.spec.flags.push(`--members-file=${folder()}/members`);
    await cluster.restart(name);
    await fires('KeelMembersDifferFromFile');
  });

  test('the alert of a wrong clock fires', async () => {
    const nodeArgs = ['--import', 'data:text/javascript,const { now } = Date; Date.now = () => now() + 3600000;'];
    const { client, fires } = await watched({ nodeArgs, flags: [`--backup-url=${pathToFileURL(folder())}`] });
    keep(1000, () => client.put('key', 'value'));
    await fires('KeelClockWrong');
  });

  test('the alerts of the certificate, the audit log and the backup fire', async () => {
    const dir = folder();
    const [audit, backup] = [join(dir, 'audit'), join(dir, 'backup')];
    mkdirSync(backup);
    const flags = [`--audit-log-path=${audit}/log`, `--backup-url=${pathToFileURL(backup)}`];
    const { client, fires } = await watched({ flags, certificate: certificate(10) });
    for (const path of [audit, backup]) {
      rmSync(path, { recursive: true, maxRetries: 5 });
      writeFileSync(path, 'a file in the place of the folder');
    }
    keep(1000, () => client.put('key', 'value'));
    await fires('KeelCertificateExpiresSoon', 'KeelAuditLogFails', 'KeelBackupBehind');
  });
});
