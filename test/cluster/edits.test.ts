// @module-tag extended
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { freePorts } from '../support/network/ports.js';
import { findProgram, KEEL_PROGRAM } from '../support/programs/binaries.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { until } from '../support/time/until.js';
import { needsSystem } from '../support/vitest/systems.js';
import { needs } from '../support/vitest/tiers.js';
import { LocalCluster } from './local-cluster.js';

interface Entry {
  name: string;
  listenClientUrls: string;
  listenPeerUrls: string;
}

const entriesOf = ({ file }: LocalCluster): Entry[] => JSON.parse(readFileSync(file, 'utf8')).members;
const setEntries = ({ file }: LocalCluster, members: Entry[]) => writeFileSync(file, JSON.stringify({ members }));

async function withNewPorts(entries: Entry[]): Promise<Entry[]> {
  const urls = (await freePorts(2 * entries.length)).map((port) => `http://127.0.0.1:${port}`);
  return entries.map(({ name }, i) => ({ name, listenClientUrls: urls[2 * i]!, listenPeerUrls: urls[2 * i + 1]! }));
}

async function ctl(cluster: LocalCluster, line: string): Promise<string> {
  const flags = [`--endpoints=${entriesOf(cluster)[0]!.listenClientUrls}`, '--command-timeout=30s'];
  const { code, out, err } = await runKeelctl({ args: [...flags, ...line.split(' ')] });
  expect(code, err).toBe(0);
  return out;
}

async function stoppedWithKey(names: string[]): Promise<LocalCluster> {
  const cluster = await LocalCluster.of(names);
  await cluster.ok('up -d');
  await ctl(cluster, 'put key kept');
  await cluster.ok('stop');
  return cluster;
}

async function expectServes(cluster: LocalCluster): Promise<void> {
  expect(await ctl(cluster, 'get key --print-value-only')).toBe('kept\n');
  const listed = (await ctl(cluster, 'member list')).trim().split('\n');
  expect(listed.map((line) => line.split(', ').slice(2, 4).join()).sort()).toEqual(
    entriesOf(cluster).map(({ name, listenPeerUrls }) => `${name},${listenPeerUrls}`),
  );
}

describe('a local cluster whose file was edited', needsSystem('linux'), () => {
  test.each<[string, string[], (entries: Entry[]) => Promise<Entry[]>]>([
    ['the only member', ['a'], withNewPorts],
    ['one member', ['a', 'b', 'c'], async ([a, ...others]) => [...(await withNewPorts([a!])), ...others]],
    [
      'two members that swap them',
      ['a', 'b'],
      async ([a, b]) => [
        { ...b!, name: 'a' },
        { ...a!, name: 'b' },
      ],
    ],
  ])('follows the new ports of %s', async (_, names, edit) => {
    await using cluster = await stoppedWithKey(names);
    setEntries(cluster, await edit(entriesOf(cluster)));
    await cluster.ok('up -d');
    await expectServes(cluster);
  });

  test('moves a copy without touching its running original, and can then remove a member', async () => {
    await using original = await stoppedWithKey(['a', 'b', 'c']);
    await using copy = await original.copy();
    await original.ok('up -d');
    setEntries(copy, await withNewPorts(entriesOf(copy)));
    await copy.ok('up -d');
    await copy.ok('remove c');
    await ctl(copy, 'put other value');
    await Promise.all([original, copy].map(expectServes));
    expect(await ctl(original, 'get other')).toBe('');
  });

  test('moves the only member, even if it has a new name too', async () => {
    await using cluster = await stoppedWithKey(['a']);
    const [entry] = await withNewPorts(entriesOf(cluster));
    setEntries(cluster, [{ ...entry!, name: 'z' }]);
    renameSync(join(cluster.dir, 'data/a'), join(cluster.dir, 'data/z'));
    await cluster.ok('up -d');
    await expectServes(cluster);
  });

  test('does not move a copy that keeps a peer URL of its running original', async () => {
    await using original = await stoppedWithKey(['a', 'b', 'c']);
    await original.ok('up -d');
    await original.ok('stop c');
    await using copy = await original.copy();
    const [a, b, c] = entriesOf(copy);
    setEntries(copy, [...(await withNewPorts([a!, b!])), c!]);
    expect(await copy.refused('up -d')).toContain('give c new ports');
    await expectServes(original);
  });

  test('changes nothing, and says why, if the file has new ports and lacks a member', async () => {
    await using cluster = await stoppedWithKey(['a', 'b', 'c']);
    const before = entriesOf(cluster);
    setEntries(cluster, await withNewPorts(before.slice(0, 2)));
    const text = await cluster.refused('up -d');
    expect(text).toContain(`c at ${before[2]!.listenPeerUrls}`);
    expect(text).not.toContain('keelctl');
    setEntries(cluster, before);
    await cluster.ok('up -d');
    await expectServes(cluster);
  });

  test.for(['this release', 'the previous release'])(
    'finishes a first start of %s that was interrupted, and then follows new ports',
    needs('keel-previous'),
    async (release) => {
      await using cluster = await LocalCluster.of(['a', 'b', 'c']);
      const program = release === 'the previous release' ? findProgram('keel-previous')! : KEEL_PROGRAM;
      const up = spawn(process.execPath, [program, 'cluster', 'up'], { cwd: cluster.dir, stdio: 'ignore' });
      const exited = once(up, 'exit');
      const hasLog = (name: string) => existsSync(join(cluster.dir, 'data', name, 'member', 'wal'));
      await until(() => ['a', 'b', 'c'].some(hasLog), 'a member to found the cluster').finally(() => up.kill());
      await exited;
      await cluster.ok('up -d');
      await ctl(cluster, 'put key kept');
      await cluster.ok('stop');
      setEntries(cluster, await withNewPorts(entriesOf(cluster)));
      await cluster.ok('up -d');
      await expectServes(cluster);
    },
  );

  test('says that it is empty, and where the old data is, if all members have new names', async () => {
    await using cluster = await stoppedWithKey(['a']);
    cluster.edit('"a"', '"b"');
    expect(await cluster.ok('up -d')).toContain(`empty. The earlier data stays in ${join(cluster.dir, 'data', 'a')}`);
  });
});
