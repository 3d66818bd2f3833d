// @module-tag extended

/** Takes real processes through every change of --members-file, with TLS and a password, and prints the longest pause of each. */

import { execFile, spawn } from 'node:child_process';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { buildGoProgram } from '../support/clients/go-client.js';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { ctlAt } from '../support/servers/cluster/etcdctl.js';
import { peerTlsFlags } from '../support/servers/cluster/layout.js';
import { DEFAULT_TIMING } from '../support/servers/cluster/options.js';
import { Cluster } from '../support/servers/cluster.js';
import type { MemberProcess } from '../support/servers/member-process.js';
import { sleep } from '../support/servers/member-process.js';
import { until } from '../support/time/until.js';
import { needs } from '../support/vitest/tiers.js';

const run = promisify(execFile);
const TIMEOUT_MS = 240_000;
const PASSWORD = 'secret';

/** Changes the list of a cluster's members, and starts and stops them as Kubernetes would. */
class Machines {
  readonly cluster: Cluster;
  readonly clientUrls: string[];
  readonly peerUrls: string[];
  #listed: number[] = [];

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.clientUrls = cluster.members.map(({ clientUrl }) => clientUrl);
    this.peerUrls = cluster.members.map(({ peerUrl }) => peerUrl);
    writeFileSync(this.path('password'), PASSWORD);
  }

  path(name: string): string {
    return join(this.cluster.dir, name);
  }

  /** Stops the machines beyond `size` first, and writes the file a little later, as Kubernetes does. */
  async scale(size: number): Promise<void> {
    const stopped = this.#listed.slice(size).map((i) => this.stop(i));
    for (let i = this.#listed.length; i < size; i++) this.start(i);
    await sleep(1500);
    this.#listed = Array.from({ length: size }, (_, i) => i);
    this.writeList();
    await Promise.all(stopped);
  }

  writeList(): void {
    writeFileSync(this.path('members.new'), this.#listed.map((i) => `m${i}=${this.peerUrls[i]}\n`).join(''));
    renameSync(this.path('members.new'), this.path('members'));
  }

  start(i: number): MemberProcess {
    const peer = this.peerUrls[i]!;
    const flags = [
      ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
      ...[`--initial-root-password-file=${this.path('password')}`, '--bcrypt-cost=4'],
      ...(peer.startsWith('https:') ? [...peerTlsFlags(this.cluster.pki), '--peer-client-cert-auth'] : []),
    ];
    return this.cluster.spawnAs(`m${i}`, 'keel', { flags });
  }

  async stop(i: number): Promise<void> {
    expect(await this.cluster.member(`m${i}`).process.stop(TIMEOUT_MS)).toBe('was ended by SIGTERM');
  }

  async restart(i: number): Promise<void> {
    await this.stop(i);
    await this.start(i).ready(TIMEOUT_MS);
  }

  async etcdctl(i: number, ...args: string[]): Promise<string[]> {
    const stdout = await ctlAt(this.cluster, this.cluster.member(`m${i}`), ...args);
    return stdout.split('\n').filter(Boolean);
  }

  /** Waits until the voters are those of the list, and checks that each has these keys. */
  async mustMatch(keys: readonly string[]): Promise<void> {
    const wanted = this.#listed.map((i) => `started, m${i}, ${this.peerUrls[i]}, ${this.clientUrls[i]}, false`);
    for (const i of this.#listed) {
      await this.cluster.member(`m${i}`).process.ready(TIMEOUT_MS);
      const members = async () =>
        (await this.etcdctl(i, 'member', 'list')).map((line) => line.replace(/^\w+, /, '')).sort();
      await expect.poll(members, { timeout: TIMEOUT_MS, interval: 500 }).toEqual(wanted);
      const stored = new Set(await this.etcdctl(i, 'get', '--prefix', '--keys-only', 'written/'));
      expect(keys.filter((key) => !stored.has(key))).toEqual([]);
    }
  }
}

/** Starts Go's client. @returns its acknowledged writes, as they come */
async function startWriter(machines: Machines): Promise<{ key: string; at: number }[]> {
  const program = await buildGoProgram('go-writer', machines.path('writer'));
  const args = [machines.clientUrls.join(), machines.cluster.caFile!, 'root', PASSWORD];
  const writer = spawn(program, args, { stdio: ['ignore', 'pipe', 'ignore'] });
  onTestFinished(() => void writer.kill('SIGKILL'));
  const writes: { key: string; at: number }[] = [];
  createInterface(writer.stdout).on('line', (line) => {
    const [key, at] = line.split(' ');
    writes.push({ key: key!, at: Number(at) });
  });
  return writes;
}

test("no change of the list loses a write of Go's client", {
  ...needs('go', 'etcdctl'),
  timeout: 1_500_000,
}, async () => {
  const names = ['m0', 'm1', 'm2', 'm3', 'm4'];
  const cluster = await Cluster.create({ ...DEFAULT_TIMING, names, tls: 'clients', membersFile: 'members' });
  cluster.user = `root:${PASSWORD}`;
  onTestFinished(({ task }) => {
    const keep = task.result?.state === 'fail';
    if (keep) console.log(`The logs are in ${cluster.dir}.`);
    return cluster.dispose({ keep });
  });
  const machines = new Machines(cluster);
  await machines.scale(1);
  await machines.mustMatch([]);
  const writes = await startWriter(machines);
  await until(() => writes.length > 0, 'the first write is acknowledged');

  const change = async (what: string, act: () => Promise<void>): Promise<void> => {
    const first = writes.length - 1;
    await act();
    await machines.mustMatch(writes.map(({ key }) => key));
    const count = writes.length;
    await until(() => writes.length > count + 10, 'the client writes again');
    const pauses = writes.slice(first + 1).map(({ at }, i) => at - writes[first + i]!.at);
    console.log(`${what}: the longest pause of ${pauses.length} writes was ${Math.max(...pauses)} ms`);
  };
  const move = async (indexes: number[]): Promise<void> => {
    for (const i of indexes) machines.peerUrls[i] = `https://127.0.0.1:${await freePorts(1)}`;
    machines.writeList();
    await Promise.all(indexes.map((i) => machines.stop(i)));
    for (const i of indexes) machines.start(i);
  };

  await change('1 to 3', () => machines.scale(3));
  await change('http to https', async () => {
    for (const [i, url] of machines.peerUrls.entries()) machines.peerUrls[i] = url.replace('http:', 'https:');
    machines.writeList();
    for (const i of [2, 1, 0]) await machines.restart(i);
  });
  await change('3 to 5', () => machines.scale(5));
  await change('5 to 3', () => machines.scale(3));
  await change('3 to 1', () => machines.scale(1));
  await change('1 to 3 with the old volumes', () => machines.scale(3));
  await change('3 to 0 to 3', () => machines.scale(0).then(() => machines.scale(3)));
  await change('a new URL for one member', () => move([0]));
  await change('new URLs for all at once', () => move([0, 1, 2]));
  await change('a lost volume', async () => {
    await machines.stop(1);
    rmSync(cluster.member('m1').dataDir, { recursive: true });
    machines.start(1);
  });
  await machines.mustMatch(writes.map(({ key }) => key));

  // The data that a removed member has set aside is a whole data directory.
  const keelutl = join(KEEL_PROGRAM, '..', 'keelutl.js');
  const [aside, snapshot] = [join(cluster.member('m2').dataDir, 'member/removed-1'), machines.path('old.db')];
  await run(process.execPath, [keelutl, 'snapshot', 'save', snapshot, '--data-dir', aside]);
  const { stdout } = await run(process.execPath, [keelutl, 'snapshot', 'status', snapshot, '-w', 'json']);
  expect(JSON.parse(stdout).totalKey).toBeGreaterThan(40);
});
