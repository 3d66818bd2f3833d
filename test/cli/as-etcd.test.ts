/** The programs as start scripts of etcd use them: by links with etcd's names, by their log, and as PID 1. */
import type { ChildProcess } from 'node:child_process';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM, REPO_ROOT } from '../support/programs/binaries.js';
import { linkAsEtcd } from '../support/programs/etcd-links.js';
import { needsSystem } from '../support/vitest/systems.js';
import { extended, skipFor } from '../support/vitest/tiers.js';

let dir: string;
let env: NodeJS.ProcessEnv;
const children: { child: ChildProcess; closed: Promise<unknown> }[] = [];

function run(program: string, ...args: string[]) {
  const child = spawn(program, args, { cwd: dir, env });
  const closed = once(child, 'close');
  children.push({ child, closed });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  const says = (text: string) => expect.poll(() => output).toContain(text);
  return { child, closed, says, printed: () => closed.then(() => output) };
}

const freeUrls = async (count: number) => (await freePorts(count)).map((port) => `http://127.0.0.1:${port}`);

/** Flags of the member `name` in a new cluster of these members. */
async function flagsOf(name: string, peers: Record<string, string>): Promise<string[]> {
  const [client] = await freeUrls(1);
  return [
    `--name=${name}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peers[name]}`,
    `--initial-advertise-peer-urls=${peers[name]}`,
    `--initial-cluster=${Object.entries(peers).map((entry) => entry.join('='))}`,
  ];
}

describe("under etcd's names", needsSystem('linux'), () => {
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'keel-as-etcd-'));
    env = { PATH: linkAsEtcd(dir) };
  });
  afterEach(async () => {
    for (const { child } of children) child.kill('SIGKILL');
    await Promise.all(children.splice(0).map(({ closed }) => closed));
    rmSync(dir, { recursive: true, force: true });
  });

  test('a member shows as etcd with its flags in the list of processes, and logs its connection to a peer', async () => {
    const [a, b] = (await freeUrls(2)) as [string, string];
    const flags = await flagsOf('a', { a, b });
    const member = run('etcd', ...flags);
    run('etcd', ...(await flagsOf('b', { a, b })));
    await member.says('"established TCP streaming connection with remote peer"');
    const proc = (file: string) => readFileSync(`/proc/${member.child.pid}/${file}`, 'utf8');
    expect(proc('cmdline').replaceAll('\0', '')).toBe(`etcd ${flags.join(' ')}`);
    expect(proc('comm')).toBe('etcd\n');
    member.child.kill('SIGTERM');
    expect(await member.closed).toEqual([null, 'SIGTERM']);
  });

  test('without the link, a member is called keel, and keeps its whole command line', async () => {
    const [a] = (await freeUrls(1)) as [string];
    const command = [process.execPath, KEEL_PROGRAM, 'server', ...(await flagsOf('a', { a }))];
    const member = run(...(command as [string]));
    await member.says('ready to serve client requests');
    const proc = (file: string) => readFileSync(`/proc/${member.child.pid}/${file}`, 'utf8');
    expect({ name: proc('comm'), command: proc('cmdline') }).toEqual({
      name: 'keel\n',
      command: `${command.join('\0')}\0`,
    });
  });

  test("a member of another cluster says so in etcd's words", extended, async () => {
    const [a, b] = (await freeUrls(2)) as [string, string];
    const member = run('etcd', ...(await flagsOf('a', { a, b })));
    run('etcd', ...(await flagsOf('b', { a, b })), '--initial-cluster-token=other');
    await member.says('"error":"cluster ID mismatch"');
  });

  test("a member that its peers take for another one says so in etcd's words", extended, async () => {
    const [a, b, c] = (await freeUrls(3)) as [string, string, string];
    run('etcd', ...(await flagsOf('a', { a, b, c })));
    const misplaced = run('etcd', ...(await flagsOf('b', { a, b, c })), `--listen-peer-urls=${c}`);
    await misplaced.says('"ignored streaming request; ID mismatch"');
  });

  test(
    "the programs print etcd's versions, and their help has the name that they were called by",
    extended,
    async () => {
      expect(await run('etcd', '--version').printed()).toMatch(/^etcd Version: 3\.\d+\.\d+\nGit SHA: /);
      expect(await run('etcd', '--help').printed()).toContain('--initial-cluster-state');
      for (const name of ['etcdctl', 'etcdutl']) {
        expect(await run(name, 'version').printed()).toMatch(new RegExp(`^${name} version: 3[.\\d]+\nAPI version: `));
        expect(await run(name, 'nothing').printed()).toContain(`Run '${name} --help' for usage.`);
        expect(await run(name, 'completion', 'bash').printed()).not.toContain('keel');
      }
    },
  );

  test(
    "the image's variable for the import holds beside a configuration file, and yields to the flag",
    extended,
    async () => {
      env.ETCD_IMPORT_ETCD_DATA = 'true';
      const [a, b] = (await freeUrls(2)) as [string, string];
      const settings = (await flagsOf('a', { a })).map((flag) => flag.slice(2).replace('=', ': '));
      writeFileSync(join(dir, 'etcd.yaml'), settings.join('\n'));
      await run('etcd', '--config-file=etcd.yaml').says('"variable-name":"ETCD_IMPORT_ETCD_DATA"');
      const flagged = run('etcd', ...(await flagsOf('b', { b })), '--import-etcd-data=false');
      await flagged.says('ready to serve client requests');
      flagged.child.kill('SIGKILL');
      expect(await flagged.printed()).not.toContain('ETCD_IMPORT_ETCD_DATA');
    },
  );

  const AS_PID_1 = ['--pid', '--fork', '--kill-child'];
  const noNamespace = spawnSync('unshare', [...AS_PID_1, 'true']).status !== 0 && 'it needs a PID namespace of its own';
  describe('as PID 1', { ...extended, ...skipFor(noNamespace) }, () => {
    /** Sends SIGTERM to the child of `unshare`. @returns its exit status */
    async function terminate({ child: { pid }, closed }: ReturnType<typeof run>): Promise<unknown> {
      process.kill(Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10), 'SIGTERM');
      return (await closed)[0];
    }

    test('a member that serves stops at SIGTERM with status 0', async () => {
      const [a] = (await freeUrls(1)) as [string];
      const member = run('unshare', ...AS_PID_1, 'etcd', ...(await flagsOf('a', { a })));
      await member.says('ready to serve client requests');
      expect(await terminate(member)).toBe(0);
      await member.says('closed the member');
    });

    test.each(['etcd', 'etcdctl'])('%s exits at SIGTERM while it waits for a silent server', async (program) => {
      const [a, b] = (await freeUrls(2)) as [string, string];
      const silent = createServer((socket) => socket.on('error', () => {}).resume());
      try {
        await once(silent.listen(Number(new URL(b).port), '127.0.0.1'), 'listening');
        const args =
          program === 'etcd'
            ? [...(await flagsOf('a', { a, b })), '--initial-cluster-state=existing']
            : [`--endpoints=${b}`, '--dial-timeout=1m', '--command-timeout=1m', 'get', 'key'];
        const waiting = run('unshare', ...AS_PID_1, program, ...args);
        await once(silent, 'connection');
        expect(await terminate(waiting)).toBe(program === 'etcd' ? 0 : 143);
      } finally {
        silent.close();
      }
    });
  });
});

test("the npm package installs no program under etcd's names", () => {
  const { bin } = JSON.parse(readFileSync(join(REPO_ROOT, 'package.json'), 'utf8'));
  expect(Object.keys(bin).filter((name) => name.startsWith('etcd'))).toEqual([]);
});
