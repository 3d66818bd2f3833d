// @module-tag extended

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { findProgram } from '../support/programs/binaries.js';
import { runProgram } from '../support/programs/ctl.js';
import type { Kind } from '../support/servers/cluster/options.js';
import type { ClusterOptions } from '../support/servers/cluster.js';
import { Cluster } from '../support/servers/cluster.js';
import { until } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

async function create(options: ClusterOptions): Promise<Cluster> {
  const cluster = await Cluster.create(options);
  onTestFinished(() => cluster.dispose());
  return cluster;
}

async function etcdctl(endpoint: string, ...words: string[]): Promise<string> {
  const args = [`--endpoints=${endpoint}`, '--dial-timeout=30s', '--command-timeout=30s', ...words];
  const { out, err } = await runProgram(findProgram('etcdctl')!, { args });
  return out + err;
}

/** @returns the path of a snapshot with the key `k`, and with authentication on */
async function snapshotOf(kind: Kind): Promise<string> {
  const old = await create({ kind, size: 1 });
  await old.restart('m1');
  const file = join(old.dir, 'a snapshot');
  for (const command of ['put k v', 'user add root:pw', 'auth enable'])
    await etcdctl(old.endpoints[0]!, ...command.split(' '));
  await etcdctl(old.endpoints[0]!, '--user=root:pw', 'snapshot', 'save', file);
  await old.stop('m1');
  return file;
}

const restoring = (file: string, size: number) =>
  create({ kind: 'keel', size, flags: ['--auto-rejoin', `--restore-from=${pathToFileURL(file)}`] });

describe('--restore-from with a snapshot file', { ...needs('etcd', 'etcdctl'), timeout: 180_000 }, () => {
  test("gives three members the keys and users of etcd's file, at a higher revision", async () => {
    const cluster = await restoring(await snapshotOf('etcd'), 3);
    await cluster.restart(...cluster.names);
    for (const endpoint of cluster.endpoints) {
      expect(JSON.parse(await etcdctl(endpoint, '--user=root:pw', 'get', 'k', '-wjson'))).toMatchObject({
        header: { revision: 1_000_000_002 },
        kvs: [{ value: btoa('v') }],
      });
      expect(await etcdctl(endpoint, 'get', 'k')).toContain('user name is empty');
    }
  });

  test("refuses Keel's file while it is cut or changed, and restores the whole one only once", async () => {
    const file = await snapshotOf('keel');
    const whole = readFileSync(file);
    const cluster = await restoring(file, 1);
    const { process: member, endpoint } = cluster.member('m1');
    for (const [bytes, reason] of [
      [Buffer.alloc(0), 'does not end in a checksum'],
      [whole.subarray(0, -100), 'does not end in a checksum'],
      [Buffer.from(whole).fill(7, 9000, 9010), 'checksum differs'],
    ] as const) {
      writeFileSync(file, bytes);
      member.start();
      await until(() => !member.running, 'the member exits');
      expect(readFileSync(join(cluster.dir, 'logs/m1.log'), 'utf8').split('cannot restore').at(-1)).toContain(reason);
    }
    writeFileSync(file, whole);
    await cluster.restart('m1');
    await etcdctl(endpoint, '--user=root:pw', 'put', 'later', 'w');
    await cluster.kill9('m1');
    await cluster.restart('m1');
    expect(await etcdctl(endpoint, '--user=root:pw', 'get', '', '--prefix')).toBe('k\nv\nlater\nw\n');
  });
});
