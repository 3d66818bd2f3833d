/** The programs of examples/, while the leader of their cluster is killed. KEEL_TEST_EXAMPLES names a copy of the folder. */
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { TestCluster } from '../../src/testing/index.js';
import { startTestCluster } from '../../src/testing/index.js';
import { freePorts } from '../support/network/ports.js';
import { REPO_ROOT } from '../support/programs/binaries.js';

const EXAMPLES = process.env.KEEL_TEST_EXAMPLES ?? join(REPO_ROOT, 'examples');
const NODE = process.env.KEEL_TEST_NODE ?? process.execPath;

let dir: string;
const children: ChildProcess[] = [];
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-examples-'));
});
afterEach(async () => {
  await Promise.all(children.splice(0).map(kill));
  rmSync(dir, { recursive: true, force: true });
});

function start(program: string, env: Record<string, string>, ...args: string[]) {
  const path = join(EXAMPLES, `${program}.mjs`);
  const child = spawn(NODE, [path, ...args], {
    cwd: dir,
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  children.push(child);
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
  const says = (line: string) => expect.poll(() => lines.at(-1)).toBe(line);
  const goesOn = (count = lines.length) => expect.poll(() => lines.length).toBeGreaterThan(count);
  return { child, lines, says, goesOn, closed: once(child, 'close') };
}

async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode === null && child.signalCode === null)
    await Promise.all([once(child, 'exit'), child.kill('SIGKILL')]);
}

describe('an example program, when the leader of its cluster is killed', () => {
  let cluster: TestCluster;
  let env: Record<string, string>;
  beforeEach(async () => {
    cluster = await startTestCluster();
    env = { ENDPOINTS: cluster.endpoints.join() };
  });
  afterEach(() => cluster.stop());
  const killLeader = async () => {
    await (await cluster.leader()).kill();
    await cluster.leader();
  };

  test('lock.mjs completes every round, each with its own fencing token', async () => {
    const both = [start('lock', env), start('lock', env)];
    await both[0]!.goesOn(4);
    await killLeader();
    expect(await Promise.all(both.map(({ closed }) => closed))).toEqual([
      [0, null],
      [0, null],
    ]);
    expect(new Set(both.flatMap(({ lines }) => lines)).size).toBe(80);
  });

  test('election.mjs keeps its leader, and elects another when the leader exits', async () => {
    const first = start('election', env, 'first');
    await first.says('first leads');
    const second = start('election', env, 'second');
    await expect.poll(async () => (await cluster.client.get('leaders/', { prefix: true })).count).toBe(2);
    await killLeader();
    await first.goesOn(first.lines.length + 2);
    expect([first.lines.at(-1), second.lines]).toEqual(['first leads', []]);
    await kill(first.child);
    await second.says('second leads');
  });

  test('configuration.mjs follows changes of the settings', async () => {
    await cluster.client.put('config/color', '"red"');
    const program = start('configuration', env);
    await program.says('{"color":"red"}');
    await killLeader();
    await cluster.client.put('config/color', '"green"');
    await program.says('{"color":"green"}');
  });

  test('discovery.mjs sees programs register and leave', async () => {
    const a = start('discovery', env, 'a', '1');
    await a.says('a');
    await killLeader();
    const b = start('discovery', env, 'b', '2');
    await Promise.all([a.says('a b'), b.says('a b')]);
    await kill(a.child);
    await b.says('b');
  });
});

test('embedded.mjs keeps counting without duplicates while each of its three programs is killed in turn', async () => {
  const env = { PEERS: (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`).join() };
  const running = [...'abc'].map((name) => start('embedded', env, name));
  const all = [...running];
  const counts = (lines: string[]) => lines.filter((line) => /^\d+$/.test(line));
  const countsOn = ({ lines }: { lines: string[] }, before = counts(lines).length) =>
    expect.poll(() => counts(lines).length).toBeGreaterThan(before + 1);
  for (const [i, name] of [...'abc'].entries()) {
    await Promise.all(running.map((program) => countsOn(program)));
    await kill(running[i]!.child);
    await countsOn(running[(i + 1) % 3]!);
    running[i] = start('embedded', env, name);
    all.push(running[i]);
  }
  const seen = all.flatMap(({ lines }) => counts(lines));
  expect(new Set(seen).size).toBe(seen.length);
});
