// @module-tag extended
/** `keel server` as it is started: what it refuses and how, its log, and what it tells systemd. */

import { spawn, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { freePorts } from '../../support/network/ports.js';
import { etcdBinary, KEEL_PROGRAM, missing } from '../../support/programs/binaries.js';
import { PATIENCE_MS } from '../../support/time/until.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { needs, skipFor } from '../../support/vitest/tiers.js';

const folder = mkdtempSync(join(tmpdir(), 'keel-server-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

type Env = Record<string, string>;
const clean = { PATH: process.env.PATH ?? '' };

/** Runs it to its end. */
function run(program: readonly string[], args: readonly string[], env: Env = {}) {
  const [command, ...before] = program as [string, ...string[]];
  const options = { cwd: folder, env: { ...clean, ...env }, encoding: 'utf8', timeout: PATIENCE_MS } as const;
  const { status, stdout, stderr } = spawnSync(command, [...before, ...args], options);
  const lines = stderr
    .split('\n')
    .filter((line) => line.startsWith('{'))
    .map((line) => JSON.parse(line) as Record<string, unknown>);
  return { status, stdout, first: stderr.split('\n')[0], lines };
}

const keel = [process.execPath, KEEL_PROGRAM, 'server'];

describe('keel server', skipFor(missing('keel')), () => {
  writeFileSync(join(folder, 'bad.yaml'), 'max-wals: -1');
  const wrongUse: [string, string[]][] = [
    ['an unknown flag', ['--nope']],
    ['a flag without its value', ['--name']],
    ['an invalid number', ['--heartbeat-interval', 'x']],
    ['an invalid boolean', ['--pre-vote=maybe']],
    ['an invalid URL', ['--listen-peer-urls', 'ftp://h:1']],
    ['a value that is not among the choices', ['--v2-deprecation=nope']],
    ['an unknown flag beside a configuration file', ['--config-file=bad.yaml', '--nope']],
  ];
  const refused: [string, string[], Env?][] = [
    ['a heartbeat interval of zero', ['--heartbeat-interval=0']],
    ['an election timeout too short for the heartbeat interval', ['--election-timeout=200']],
    ['listen URLs without advertised ones', ['--listen-client-urls=http://127.0.0.1:1']],
    ['an unknown compaction mode', ['--auto-compaction-mode=x']],
    ['two ways to bootstrap', ['--discovery-srv=a', '--initial-cluster=default=http://localhost:2380']],
    ['two kinds of log output', ['--log-outputs=default,stderr']],
    ['log rotation without a file', ['--enable-log-rotation']],
    ['a log file in a missing folder', ['--log-outputs=no/folder/a.log']],
    ['an unknown logger', ['--logger=x']],
    ['a missing configuration file', ['--config-file=nofile.yaml']],
    ['a variable with an invalid number', ['--name=a'], { ETCD_HEARTBEAT_INTERVAL: 'x' }],
  ];

  /** 3.5 speaks of discovery otherwise than 3.6 does. */
  const plain = (text: unknown) => String(text).replace('"discovery", "discovery-endpoints" or', '"discovery" or');
  const ours = (args: string[], env?: Env) => {
    const { status, lines } = run(keel, args, env);
    const { level, msg, error } = lines.at(-1) ?? {};
    return { status, level, msg, error: plain(error) };
  };

  test('does not start without a protection that a flag or a variable asks for beside a configuration file', () => {
    writeFileSync(
      join(folder, 'open.yaml'),
      'listen-client-urls: http://127.0.0.1:0\nlisten-peer-urls: http://127.0.0.1:0',
    );
    const { status, error } = ours(['--config-file=open.yaml', '--ui=false'], { KEEL_AUDIT_LOG_PATH: 'audit.log' });
    expect(status).toBe(1);
    expect(error).toContain('--ui is ignored beside --config-file; put it into open.yaml as ui, or remove it');
    expect(error).toContain('KEEL_AUDIT_LOG_PATH is ignored beside --config-file');
  });

  // Each case costs a process. The others run below, in the comparison with a real etcd.
  test.each(wrongUse.slice(0, 2))('prints the usage for %s', (_name, args) => {
    const { status, first, stdout } = run(keel, args);
    expect({ status, stdout }).toEqual({ status: 2, stdout: '' });
    expect(first).toMatch(/^(flag provided but not defined|flag needs an argument|invalid (boolean )?value)/);
  });

  test.each(refused.slice(0, 2))('refuses %s', (_name, args, env) => {
    const { status, level, msg, error } = ours(args, env);
    expect({ status, level, msg }).toEqual({ status: 1, level: 'warn', msg: 'failed to verify flags' });
    expect(error).not.toBe('undefined');
  });

  test('refuses a --backup-url with credentials, and does not log them', () => {
    const { status, lines } = run(keel, ['--backup-url=s3://key:hunter2@bucket/prefix']);
    expect(status).toBe(1);
    expect(JSON.stringify(lines)).toContain('--backup-url=s3://***');
    expect(JSON.stringify(lines)).not.toContain('hunter2');
  });

  test('refuses a flag that an environment variable contradicts', () => {
    const { status, lines } = run(keel, ['--name=a'], { ETCD_NAME: 'b' });
    expect(status).toBe(1);
    expect(lines).toHaveLength(1);
    expect(lines[0]).toMatchObject({ level: 'fatal', 'environment-variable': 'ETCD_NAME' });
    expect(lines[0]?.msg).toMatch(/^conflicting environment variable is shadowed/);
  });

  test('refuses a missing token key before it creates a folder', () => {
    const any = 'http://127.0.0.1:0';
    const urls = [`--listen-client-urls=${any}`, `--advertise-client-urls=${any}`, `--listen-peer-urls=${any}`];
    const { status, lines } = run(keel, ['--name=t', '--auth-token=jwt,sign-method=RS256,priv-key=none.pem', ...urls]);
    expect(lines.at(-1)).toMatchObject({ level: 'error', error: 'auth: there is no key file none.pem' });
    expect(status).toBe(1);
    expect(existsSync(join(folder, 't.etcd'))).toBe(false);
  });

  test('prints version and help to stdout', () => {
    expect(run(keel, ['--version']).stdout).toMatch(
      /^etcd Version: \d.*\nGit SHA: .*\nGo Version: .*\nGo OS\/Arch: .*\n$/,
    );
    const { status, stdout } = run(keel, ['--help']);
    expect(status).toBe(0);
    expect(stdout).toContain("\nClustering:\n  --initial-advertise-peer-urls 'http://localhost:2380'\n");
  });

  test.each(['gateway', 'grpc-proxy'])("keel %s fails, and points to etcd's own", (command) => {
    const { status, first } = run([process.execPath, KEEL_PROGRAM], [command, 'start']);
    expect({ status, first }).toEqual({ status: 1, first: expect.stringContaining(`run "etcd ${command} start`) });
  });

  const etcd = etcdBinary();
  describe('with the messages of etcd', needs('etcd'), () => {
    test.each(wrongUse)('prints the usage for %s', (_name, args) => {
      const { status, first } = run(keel, args);
      expect({ status, first }).toEqual(pick(run([etcd as string], args)));
    });
    const pick = ({ status, first }: { status: number | null; first?: string | undefined }) => ({ status, first });

    test.each(refused)('refuses %s', (_name, args, env) => {
      const theirs = run([etcd as string], args, env);
      const line = theirs.lines.find(({ msg }) => msg === 'failed to verify flags') ?? {};
      const { level, msg, error } = line;
      const bare = (text: string) => text.replaceAll(`${folder}/`, '');
      expect(ours(args, env)).toEqual({ status: theirs.status, level, msg, error: bare(plain(error)) });
    });
  });

  test(
    'reads its configuration file, writes its logs, notifies systemd, and changes its log level at SIGUSR2',
    needsSystem('posix'),
    async () => {
      const [client, peer] = await freePorts(2);
      const dir = join(folder, 'member');
      const bin = join(folder, 'bin');
      mkdirSync(bin);
      writeFileSync(
        join(bin, 'systemd-notify'),
        // The notification takes longer than a member's stop.
        `#!/bin/sh\n[ "$1" = STOPPING=1 ] && sleep 0.5\necho "$NOTIFY_SOCKET $@" >> '${join(folder, 'notified')}'\n`,
      );
      chmodSync(join(bin, 'systemd-notify'), 0o755);
      const log = join(folder, 'a.log');
      writeFileSync(
        join(folder, 'keel.yaml'),
        `name: m\ndata-dir: ${dir}\nlisten-client-urls: http://127.0.0.1:${client}\nadvertise-client-urls: http://127.0.0.1:${client}\nlisten-peer-urls: http://127.0.0.1:${peer}\ninitial-advertise-peer-urls: http://127.0.0.1:${peer}\nmax-snapshots: 3\nlog-outputs: [${log}, stdout]\n`,
      );
      const env = {
        PATH: `${bin}:${clean.PATH}`,
        NOTIFY_SOCKET: '/run/none',
        ETCD_NAME: 'ignored',
        KEEL_CONFIG_FILE: 'keel.yaml',
      };
      const child = spawn(process.execPath, [KEEL_PROGRAM, '--name=ignored-too'], { cwd: folder, env });
      let out = '';
      child.stdout.on('data', (chunk) => {
        out += chunk;
      });
      try {
        const text = () => (existsSync(log) ? readFileSync(log, 'utf8') : '');
        await expect.poll(text).toContain('successfully notified init daemon');
        expect(readFileSync(join(folder, 'notified'), 'utf8')).toBe('/run/none READY=1\n');
        const lines = text()
          .trim()
          .split('\n')
          .map((line) => JSON.parse(line));
        expect(lines[0].msg).toMatch(/^loaded server configuration/);
        expect(lines.filter(({ msg }) => msg.includes('is ignored beside --config-file'))).toMatchObject([
          { level: 'warn', msg: expect.stringMatching(/^--name /) },
          { level: 'warn', msg: expect.stringMatching(/^ETCD_NAME /) },
        ]);
        expect(lines.filter(({ msg }) => msg.startsWith('--max-snapshots has no effect here'))).toHaveLength(1);
        expect(lines.find(({ msg }) => msg === 'starting an etcd server')).toMatchObject({
          name: 'm',
          'data-dir': dir,
        });
        for (const to of ['debug', 'info']) {
          child.kill('SIGUSR2');
          await expect.poll(text).toMatch(new RegExp(`"msg":"changed the log level",.*"to":"${to}"`));
        }
        const ended = new Promise((resolve) => child.once('close', (_code, signal) => resolve(signal)));
        child.kill('SIGTERM');
        expect(await ended).toBe('SIGTERM');
        expect(out).toBe(text());
        expect(readFileSync(join(folder, 'notified'), 'utf8')).toContain('/run/none STOPPING=1\n');
      } finally {
        child.kill('SIGKILL');
      }
    },
  );

  test('logs an error if no command can notify systemd', async () => {
    const { notifySystemd } = await import('../../../src/cli/keel/server/systemd.js');
    const said: string[] = [];
    const note = (level: string) => (msg: string, fields?: object) =>
      void said.push(`${level} ${msg} ${JSON.stringify(fields)}`);
    const log = { debug: note('debug'), info: note('info'), warn: note('warn'), error: note('error') };
    await notifySystemd({ PATH: folder, NOTIFY_SOCKET: '/run/none' }, 'READY=1', log as never);
    expect(said.at(-1)).toBe(
      'error failed to notify systemd for readiness {"state":"READY=1","error":"systemd-notify: not found; socat: not found"}',
    );
    said.length = 0;
    await notifySystemd({ PATH: folder }, 'READY=1', log as never);
    expect(said).toEqual([]);
  });
});
