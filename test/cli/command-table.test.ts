// @module-tag extended
/** Every command of `keel` and `keelctl`: its help, a mistyped flag, and both spellings of JSON. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Command } from '../../src/cli/common/command.js';
import { parseOptions } from '../../src/cli/keel/bench-flags.js';
import { CLUSTER, parseCommandLine } from '../../src/cli/keel/cluster/command-line.js';
import { ROOT } from '../../src/cli/keelctl/tree.js';
import { parseArguments } from '../../src/sim/selftest/runner/arguments.js';
import { KEEL_PROGRAM, missing } from '../support/programs/binaries.js';
import { runKeelctl, runProgram } from '../support/programs/ctl.js';
import { Cluster } from '../support/servers/cluster.js';
import { skipFor } from '../support/vitest/tiers.js';

const dir = mkdtempSync(join(tmpdir(), 'commands-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

interface Row {
  readonly command: string;
  /** One of its flags. The test mistypes it by doubling its last letter. */
  readonly flag: string;
  /** The exit status after a mistyped flag, which is that of 0.9.0. */
  readonly status: number;
  /** For a command that prints JSON: arguments with which it ends at once, but only after it has taken the format. */
  readonly json?: readonly string[];
}

function namesBelow({ commands = [] }: Command, above: string): string[] {
  return commands.flatMap((sub) => [`${above} ${sub.name}`, ...namesBelow(sub, `${above} ${sub.name}`)]);
}

const TABLE: readonly Row[] = [
  { command: 'keel server', flag: '--data-dir', status: 2 },
  { command: 'keel kube', flag: '--secure-port', status: 2 },
  { command: 'keel init', flag: '--renew', status: 2, json: [join(dir, 'none'), '--check'] },
  { command: 'keel try', flag: '--data-dir', status: 2, json: ['--for=-1s'] },
  { command: 'keel bench', flag: '--sweep', status: 2, json: ['--rate=0'] },
  { command: 'keel ui', flag: '--port', status: 2 },
  { command: 'keel envtest', flag: '--cluster', status: 2 },
  { command: 'keel sim', flag: '--trace', status: 2 },
  { command: 'keel completion', flag: '--no-descriptions', status: 1 },
  ...CLUSTER.commands.map(({ name }) => ({
    command: `keel cluster ${name}`,
    flag: '--config',
    status: 2,
    ...(name === 'status' && { json: ['--config', join(dir, 'none.json')] }),
  })),
  // As in etcdctl, `help` takes its words for a topic.
  ...namesBelow(ROOT, 'keelctl')
    .filter((command) => command !== 'keelctl help')
    .map((command) => ({ command, flag: '--endpoints', status: 1, json: ['--dial-timeout=soon'] })),
];

function run(command: string, ...rest: string[]) {
  const [program, ...words] = command.split(' ');
  const args = [...words, ...rest];
  return program === 'keelctl' ? runKeelctl({ args }) : runProgram(process.execPath, { args: [KEEL_PROGRAM, ...args] });
}

describe('the commands', skipFor(missing('keel')), () => {
  test('of keel are all in the table, except version, which ignores its arguments', async () => {
    const listed = (await run('keel --help')).out.match(/(?<=^ {2}keel )\w+/gm);
    const tested = TABLE.flatMap(({ command }) => /^keel (\w+)/.exec(command)?.[1] ?? []);
    expect(new Set(listed)).toEqual(new Set([...tested, 'version']));
    expect(await run('keel version', '--help')).toMatchObject({ code: 0, out: expect.stringContaining('Version') });
  });

  test.each(TABLE)('$command has help, and names the flag that was meant', async ({ command, flag, status }) => {
    expect(await run(command, '--help')).toEqual({ code: 0, out: expect.stringContaining(command), err: '' });
    const typo = flag + flag.at(-1);
    const { code, out, err } = await run(command, typo);
    expect([code, out]).toEqual([status, '']);
    // The server has the words of etcd, and completion those of etcdutl.
    if (command === 'keel server') expect(err).toContain(`not defined: ${typo.slice(1)}\nDid you mean ${flag}?`);
    else if (command === 'keel completion') expect(err).toContain(`Error: unknown flag: ${typo}\n`);
    else expect(err).toContain(`Error: unknown flag: ${typo}\nDid you mean ${flag}?\n`);
  });

  test.each(TABLE.filter(({ json }) => json))('$command takes --json and -w json', async ({ command, json = [] }) => {
    const result = await run(command, '--json', ...json);
    expect(result.err).not.toMatch(/unknown (shorthand )?flag/);
    expect(await run(command, '-w', 'json', ...json)).toEqual(result);
  });

  test.each(['bench', 'sim', 'envtest', 'ui', 'init', 'cluster'])(
    'keel %s completes the flags that its help lists',
    async (name) => {
      const listed = (await run(`keel ${name}`, '--help')).out.match(/(?<=^ {2}(-\w, | {4}))--[\w-]+/gm)!;
      const offered = (await run('keel __completeNoDesc', name, '--')).out.match(/^--.*/gm);
      expect(new Set(offered)).toEqual(new Set([...listed, '--help']));
    },
  );
});

describe('--json', skipFor(missing('keel')), () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await Cluster.start({ kind: 'keel', size: 1 });
  });
  afterAll(() => cluster?.dispose());

  test.each(['--json get k', 'get --json k', 'member --json list', 'ls --json'])(
    'makes keelctl %s print what -w json prints',
    async (line) => {
      const flags = [`--endpoints=${cluster.endpoints[0]}`, '--command-timeout=60s'];
      const { out } = await run(`keelctl ${line}`, ...flags);
      expect(JSON.parse(out)).toEqual(
        JSON.parse((await run(`keelctl ${line.replace('--json', '-w json')}`, ...flags)).out),
      );
    },
  );
});

test.each(['--json', '-w json', '-wjson', '--write-out=json'])('%s selects JSON for bench and status', (spelling) => {
  const words = spelling.split(' ');
  expect(parseOptions(words).isJson).toBe(true);
  expect(parseCommandLine([...words, 'status']).flags.has('json')).toBe(true);
});

describe('an odd command line of 0.9.0 keeps its meaning', () => {
  test('in keel bench', () => {
    const line = '--rate 5 --rate=1e4 --keys 0x10 --duration 9 --fault kill:leader@1 --fault=pause:follower@3s+1s';
    expect(parseOptions([...line.split(' '), '--']).load).toMatchObject({ rate: 10_000, keys: 16, faults: [{}, {}] });
    const { target } = parseOptions(['--endpoints', '127.0.0.1:1', '--endpoints', '127.0.0.1:2,127.0.0.1:3']);
    expect(target?.endpoints).toEqual(['127.0.0.1:2', '127.0.0.1:3']);
  });

  test('in keel cluster', () => {
    const line = parseCommandLine('-d --config a --kube-nodes=1 up --config --kube-b --tls= --kube-node=x'.split(' '));
    expect(line).toMatchObject({ command: 'up', file: '--kube-b', kubeFlags: ['--nodes=1', '--node=x'] });
    expect([...line.flags.keys()].sort()).toEqual(['config', 'detach', 'kube', 'tls']);
  });

  test('in keel sim', () => {
    const line = '--seeds 1 --seeds=1e3 --from 010 --trace=yes --faults 1 --faults 2,3';
    expect(parseArguments(line.split(' '))).toMatchObject({ seeds: 1000, from: 10, trace: true, faults: [2, 3] });
  });
});

test('keel cluster reset takes no refusal for a yes', () => {
  expect(parseCommandLine(['reset', '--yes=false']).flags.has('yes')).toBe(false);
  expect(() => parseCommandLine(['reset', '--yes=no'])).toThrow('invalid argument');
});
