// @module-tag extended
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { freePorts } from '../../support/network/ports.js';
import { KEEL_PROGRAM, onPath } from '../../support/programs/binaries.js';
import { until } from '../../support/time/until.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { skipFor } from '../../support/vitest/tiers.js';

let dir: string;
const children: { child: ChildProcess; closed: Promise<unknown> }[] = [];
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-signals-'));
});
afterEach(async () => {
  for (const { child } of children) child.kill('SIGKILL');
  await Promise.all(children.splice(0).map(({ closed }) => closed));
  rmSync(dir, { recursive: true, force: true });
});

function run(...args: string[]) {
  const child = spawn(process.execPath, args, { cwd: dir });
  children.push({ child, closed: once(child, 'close') });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  const says = (text: string) => expect.poll(() => output).toContain(text);
  return { child, says, output: () => output };
}

async function memberFlags() {
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`) as [string, string];
  const flags = [`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`, `--listen-peer-urls=${peer}`];
  return { client, flags };
}

async function runMember() {
  const { client, flags } = await memberFlags();
  const member = run(KEEL_PROGRAM, 'server', ...flags);
  await member.says('ready to serve client requests');
  const post = async (path: string, body: object): Promise<number> =>
    (await fetch(`${client}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).status;
  return { ...member, url: client, post };
}

test(
  'SIGUSR1 opens no debugger in a member or in keelctl, and without a terminal neither stops at SIGUSR2 or SIGHUP',
  needsSystem('posix'),
  async () => {
    const member = await runMember();
    await member.post('kv/put', { key: btoa('key'), value: btoa('before') });
    const watch = run(
      join(dirname(KEEL_PROGRAM), 'keelctl.js'),
      `--endpoints=${member.url}`,
      'watch',
      '--rev=1',
      'key',
    );
    await watch.says('before');
    for (const { child } of [member, watch])
      for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGHUP'] as const) child.kill(signal);
    await member.says('changed the log level');
    await member.post('kv/put', { key: btoa('key'), value: btoa('after') });
    await watch.says('after');
    expect(member.output() + watch.output()).not.toMatch(/Debugger|inspector/);
  },
);

test('a member serves on when the reader of its log has gone, also after it has started a thread', async () => {
  const member = await runMember();
  expect(await member.post('auth/user/add', { name: 'app', password: 'secret' })).toBe(200);
  member.child.stderr.destroy();
  // Each defragmentation is logged.
  for (let i = 0; i < 3; i++) expect(await member.post('maintenance/defragment', {})).toBe(200);
});

test.for([
  ['', 'SIGHUP', 129],
  ['nohup', 'the SIGTERM after SIGHUP', 143],
] as const)(
  '"%s keel server" in a terminal ends at %s',
  skipFor(!(process.platform === 'linux' && onPath('script')) && 'needs script of util-linux'),
  async ([prefix, , status]) => {
    const { client, flags } = await memberFlags();
    const command = `echo $$ >pid; exec ${prefix} '${process.execPath}' '${KEEL_PROGRAM}' server ${flags.join(' ')} >log 2>&1`;
    const terminal = spawn('script', ['-qec', command, '/dev/null'], { cwd: dir });
    const closed = once(terminal, 'close');
    children.push({ child: terminal, closed });
    const serves = () =>
      fetch(`${client}/health`).then(
        ({ ok }) => ok,
        () => false,
      );
    await until(serves);
    const pid = Number(readFileSync(join(dir, 'pid'), 'utf8'));
    process.kill(pid, 'SIGHUP');
    if (await serves()) process.kill(pid, 'SIGTERM');
    expect((await closed)[0]).toBe(status);
  },
);
