// @module-tag extended
/** Draws edits of a real cluster's file, with copies, clones and kills between them. No key is lost, and no member leaves unasked. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { freePorts, isListening } from '../support/network/ports.js';
import { until, untilPasses } from '../support/time/until.js';
import { defaultSeed, TESTS_ALL } from '../support/vitest/slow.js';
import { needsSystem } from '../support/vitest/systems.js';
import { LocalCluster, processState } from './local-cluster.js';

interface Entry {
  name: string;
  dataDir?: string;
  listenClientUrls: string;
  listenPeerUrls: string;
}

const entriesOf = ({ file }: LocalCluster): Entry[] => JSON.parse(readFileSync(file, 'utf8')).members;
const setEntries = ({ file }: LocalCluster, members: Entry[]) => writeFileSync(file, JSON.stringify({ members }));

async function givePorts(cluster: LocalCluster, isChosen: (entry: Entry, i: number) => boolean = () => true) {
  const entries = entriesOf(cluster);
  const urls = (await freePorts(2 * entries.length)).map((port) => `http://127.0.0.1:${port}`);
  const moved = (one: Entry, i: number) => ({
    ...one,
    listenClientUrls: urls[2 * i]!,
    listenPeerUrls: urls[2 * i + 1]!,
  });
  setEntries(
    cluster,
    entries.map((one, i) => (isChosen(one, i) ? moved(one, i) : one)),
  );
}

function clientOf({ listenClientUrls }: Entry): KeelClient {
  return new KeelClient({ endpoints: [listenClientUrls] });
}

/** The path, the time of the last change, and a hash of the start of each file. */
function filesOf({ dir }: LocalCluster): string[] {
  return readdirSync(dir, { recursive: true, encoding: 'utf8' }).map((name) => {
    const stat = statSync(join(dir, name));
    const content = stat.isFile() && stat.size < 1 << 20 ? readFileSync(join(dir, name)) : '';
    return `${name} ${stat.mtimeMs} ${createHash('sha1').update(content).digest('hex')}`;
  });
}

async function expectRejected(cluster: LocalCluster): Promise<string> {
  const before = filesOf(cluster);
  const text = await cluster.refused('up -d');
  expect(filesOf(cluster)).toEqual(before);
  return text;
}

/** Each member has exactly these keys, and lists exactly the members of the file. @returns the cluster's ID */
async function expectWhole(cluster: LocalCluster, keys: readonly string[]): Promise<unknown> {
  const entries = entriesOf(cluster);
  let clusterId: unknown;
  for (const entry of entries) {
    await using client = clientOf(entry);
    const { kvs, header } = await client.get('key', { prefix: true, timeoutMs: 60_000 });
    expect(kvs.map(({ key }) => `${key}`)).toEqual(keys);
    const { members } = await client.cluster.memberList();
    expect(members.map(({ peerUrls }) => `${peerUrls}`).sort()).toEqual(
      entries.map((one) => one.listenPeerUrls).sort(),
    );
    clusterId = header.clusterId;
  }
  return clusterId;
}

async function killAll(cluster: LocalCluster): Promise<void> {
  // The command gives up on a supervisor that a busy machine keeps from responding.
  const status = await untilPasses(() => cluster.status());
  const pids = [status.pid, ...status.members.flatMap(({ pid }) => pid ?? [])];
  for (const pid of pids) if (processState(pid) !== 'gone') process.kill(pid, 'SIGKILL');
  await until(() => pids.every((pid) => processState(pid) === 'gone'), 'the killed processes to exit');
  // Linux closes the sockets of a killed process only after it has emptied its command line.
  const urls = entriesOf(cluster).flatMap(({ listenClientUrls, listenPeerUrls }) => [listenClientUrls, listenPeerUrls]);
  await until(async () => !(await Promise.all(urls.map(isListening))).includes(true), 'their ports to close');
}

interface Turn {
  readonly cluster: LocalCluster;
  readonly keys: readonly string[];
  /** The index of the member that the step picks. */
  readonly at: number;
  /** Stops the cluster, or kills all of its processes. */
  readonly end: () => Promise<unknown>;
}

/** Starts a second project beside a cluster that has one member down, and follows the advice of the error. */
async function startBeside({ cluster, at }: Turn, second: LocalCluster): Promise<void> {
  const { name } = entriesOf(cluster)[at]!;
  await cluster.ok(`stop ${name}`);
  const text = await expectRejected(second);
  await givePorts(second, ({ listenPeerUrls }) => text.includes(`${listenPeerUrls.slice('http://'.length)} (`));
  await second.ok('up -d');
  await cluster.ok(`restart ${name}`);
}

/** Each step begins and ends with a cluster of at least two members that serves. */
const STEPS: Record<string, (turn: Turn) => Promise<unknown>> = {
  'give all members new ports': async ({ cluster, end }) => {
    await end();
    await givePorts(cluster);
    expect(await cluster.ok('up -d')).not.toMatch(/refused/i);
  },
  'give one member new ports': async ({ cluster, at, end }) => {
    await end();
    await givePorts(cluster, (_, i) => i === at);
    await cluster.ok('up -d');
  },
  'kill a move': async ({ cluster, at, end }) => {
    await end();
    await givePorts(cluster);
    const up = cluster.run('up -d');
    await until(() => readdirSync(join(cluster.dir, 'data')).includes('cluster.run.members'), 'the move to begin');
    await sleep(1500 * at);
    await killAll(cluster);
    await up;
    // A member that was spawned after the status stops by itself, because its supervisor is gone.
    await untilPasses(() => cluster.ok('up -d'));
  },
  'rename a member': async ({ cluster, at, end }) => {
    await end();
    const renamed = (one: Entry) => ({ dataDir: `data/${one.name}`, ...one, name: `${one.name}x` });
    setEntries(
      cluster,
      entriesOf(cluster).map((one, i) => (i === at ? renamed(one) : one)),
    );
    await cluster.ok('up -d');
  },
  'drop a member from the file, and change all ports': async ({ cluster, at, end }) => {
    await end();
    const before = entriesOf(cluster);
    setEntries(cluster, before.toSpliced(at, 1));
    await givePorts(cluster);
    expect(await expectRejected(cluster)).toContain(`the file lacks ${before[at]!.name}`);
    setEntries(cluster, before);
    await cluster.ok('up -d');
  },
  'change the members while one is down, and then all ports': async ({ cluster, at, end }) => {
    const entries = entriesOf(cluster);
    if (entries.length < 4) await cluster.ok('add');
    await cluster.ok(`stop ${entries[at]!.name}`);
    await cluster.ok(`remove ${entries.at(at - 1)!.name}`);
    await end();
    await givePorts(cluster);
    await cluster.ok('up -d');
  },
  'start a copy': async (turn) => {
    await turn.end();
    await using copy = await turn.cluster.copy();
    await turn.cluster.ok('up -d');
    await startBeside(turn, copy);
    await expectWhole(copy, turn.keys);
    await using client = clientOf(entriesOf(copy)[0]!);
    await client.put('key of the copy', '', { timeoutMs: 60_000 });
  },
  'start a clone': async (turn) => {
    await using clone = new LocalCluster();
    setEntries(clone, entriesOf(turn.cluster));
    await startBeside(turn, clone);
    await expectWhole(clone, []);
  },
};

async function play(steps: readonly { step: string; at: number; isKilled: boolean }[]): Promise<void> {
  await using cluster = await LocalCluster.of(['a', 'b', 'c']);
  await cluster.ok('up -d');
  const keys: string[] = [];
  const clusterId = await expectWhole(cluster, keys);
  for (const { step, at, isKilled } of steps) {
    keys.push(`key${keys.length}`);
    const client = clientOf(entriesOf(cluster)[0]!);
    await client.put(keys.at(-1)!, '', { timeoutMs: 60_000 }).finally(() => client.close());
    await STEPS[step]!({ cluster, keys, at, end: () => (isKilled ? killAll(cluster) : cluster.ok('stop')) });
    expect(await expectWhole(cluster, keys)).toBe(clusterId);
  }
}

describe('edits of a local cluster', needsSystem('linux'), () => {
  const steps = fc.record({ step: fc.constantFrom(...Object.keys(STEPS)), at: fc.nat(2), isKilled: fc.boolean() });
  const length = TESTS_ALL ? 2 : 1;
  const sequences = fc.array(steps, { minLength: length, maxLength: length });
  const seed = defaultSeed();

  // Each sequence is a test of its own, so that its title shows the steps, and a failure does not hide the later ones.
  for (const [i, drawn] of fc.sample(sequences, { numRuns: TESTS_ALL ? 40 : 1, seed, unbiased: true }).entries()) {
    const story = drawn.map(({ step, at, isKilled }) => `${step} (member ${at}${isKilled ? ', killed' : ''})`);
    test(`lose no key and no member in sequence ${i}: ${story.join('; ')}`, { timeout: 300_000 }, () => play(drawn));
  }

  test('change no file if a copy is rejected, and keep it apart from its original', { timeout: 300_000 }, () =>
    play([{ step: 'start a copy', at: 0, isKilled: true }]),
  );

  test('give each new cluster its own ID, unless the file has a token', async () => {
    await using cluster = await LocalCluster.of(['a']);
    const found = async (): Promise<unknown> => {
      await cluster.ok('up -d');
      const clusterId = await expectWhole(cluster, []);
      await cluster.ok('stop');
      await cluster.ok('reset --yes');
      return clusterId;
    };
    expect(await found()).not.toBe(await found());
    cluster.edit('"flags": {}', '"flags": { "initial-cluster-token": "mine" }');
    expect(await found()).toBe(await found());
  });
});
