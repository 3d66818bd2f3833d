// @module-tag extended

import type { ChildProcess } from 'node:child_process';
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { until } from '../support/time/until.js';
import { needsSystem } from '../support/vitest/systems.js';
import { withShortHints } from './local-cluster.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-local-'));
const configFile = join(dir, 'cluster.config.json');
let up: ChildProcess;
let output = '';
let clientPorts: number[] = [];

/** Runs a program of ours to its end. */
function keel(
  args: string[],
  env: Record<string, string> = {},
): Promise<{ code: number; stdout: string; stderr: string }> {
  return new Promise((resolve) => {
    execFile(
      process.execPath,
      [KEEL_PROGRAM, ...args],
      { cwd: dir, env: { ...process.env, ...env } },
      (err, stdout, stderr) => {
        const code = err === null ? 0 : typeof err.code === 'number' ? err.code : -1;
        resolve({ code, stdout, stderr: withShortHints(stderr) });
      },
    );
  });
}

beforeAll(async () => {
  const ports = await freePorts(6);
  clientPorts = ports.slice(0, 3);
  const members = ['n1', 'n2', 'n3'].map((name, i) => ({
    name,
    listenClientUrls: `http://127.0.0.1:${ports[i]}`,
    listenPeerUrls: `http://127.0.0.1:${ports[i + 3]}`,
  }));
  const flags = { 'heartbeat-interval': 50, 'election-timeout': 500 };
  writeFileSync(configFile, JSON.stringify({ dataDir: 'data', members, flags }));
  up = spawn(process.execPath, [KEEL_PROGRAM, 'cluster', 'up'], { cwd: dir });
  up.stdout?.on('data', (chunk: Buffer) => {
    output += chunk.toString();
  });
  up.stderr?.on('data', (chunk: Buffer) => {
    output += chunk.toString();
  });
  await until(
    () => /keel: leader n\d, term \d+, revision \d+ \| n\d lag \d+ \| n\d lag \d+/.test(output),
    () => `a leader; the output is:\n${output}`,
  );
});

afterAll(async () => {
  if (up.exitCode === null && up.signalCode === null) {
    const exited = new Promise((resolve) => up.once('exit', resolve));
    up.kill('SIGTERM');
    await exited;
  }
  rmSync(dir, { recursive: true, force: true });
});

describe('keel cluster', () => {
  test('prints nothing while its members are healthy, and shows their state with the status command', async () => {
    expect(output.split('\n').filter((line) => /^n\d \| .*"level":"info"/.test(line))).toEqual([]);
    const begun = output.length;
    const client = new KeelClient({ endpoints: [`127.0.0.1:${clientPorts[0]}`] });
    // The members are looked at every second.
    for (let i = 0; i < 30; i++) {
      await client.put('busy', String(i));
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    await client.close();
    // Another leader is news, on a machine that has no time for this one.
    const told = (output.slice(begun).match(/^keel: .*/gm) ?? []).map((line) => line.replaceAll(/ \d+/g, ''));
    expect(told.filter((line, i) => line === told[i - 1])).toEqual([]);
    // The status is of one moment, in which a member may lag or an election may run.
    await expect
      .poll(() => keel(['cluster', 'status']))
      .toMatchObject({
        code: 0,
        stdout: expect.stringMatching(/^leader n\d, term \d+, revision \d+ \| n\d lag \d+ \| n\d lag \d+\n$/),
      });
  });

  test('serves clients, reports a killed member, and restarts it', async () => {
    const client = new KeelClient({ endpoints: clientPorts.map((port) => `127.0.0.1:${port}`) });
    try {
      await client.put('a', '1');
      expect(await keel(['cluster', 'kill', 'n2'])).toMatchObject({ code: 0, stdout: 'killed n2\n' });
      await until(
        () => /n2 down/.test(output),
        () => `n2 is missed; the output is:\n${output}`,
      );
      await client.put('a', '2');
      expect(await keel(['cluster', 'kill', 'n2'])).toMatchObject({ code: 1, stderr: 'Error: n2 is not running\n' });
      expect(await keel(['cluster', 'restart', 'n2'])).toMatchObject({ code: 0, stdout: 'restarted n2\n' });
      await until(
        async () => / (leader n2|n2 lag 0)/.test(` ${(await keel(['cluster', 'status'])).stdout}`),
        () => `n2 is back; the output is:\n${output}`,
      );
      expect((await client.get('a')).kvs[0]?.value.toString()).toBe('2');
    } finally {
      await client.close();
    }
  });

  test('refuses to start a second cluster on the same folder', async () => {
    const { code, stderr } = await keel(['cluster', 'up']);
    expect(stderr).toMatch(
      /^Error: a cluster is already running on .*data \(process \d+\); "keel cluster stop" stops it\n$/,
    );
    expect(code).toBe(1);
  });

  test.each([
    [['cluster', 'kill'], 2, "keel cluster kill: the member's name is missing"],
    [['cluster', 'kill', 'zz'], 1, 'no member "zz"; there are n1, n2, n3'],
    [['cluster', 'upp'], 2, 'unknown command "upp"\nDid you mean up?'],
    [['cluster', 'up', '--config=no.json'], 1, 'no.json; --config FILE names another file'],
    [['cluster', 'up', '--kube-nope=1'], 2, 'unknown flag: --kube-nope'],
    [['server', '--nope'], 2, 'flag provided but not defined: -nope'],
    [
      ['server', '--discovery=http://x'],
      1,
      '--discovery: Keel uses no discovery service; give --initial-cluster or --discovery-srv',
    ],
    [['server', '--heartbeat-interval=500'], 1, 'should be at least as 5 times as --heartbeat-interval[500ms]'],
    [['sever'], 1, 'unknown command "sever"\nDid you mean server?'],
    [['cluster', 'up', '--confg=x'], 2, 'unknown flag: --confg\nDid you mean --config?'],
    [['kube', '--secure-port=99999'], 1, '--secure-port: "99999" is not a port'],
    [['put', 'a', '1'], 1, 'Did you mean keelctl put?'],
    [['kube', '--nodez=3'], 2, 'unknown flag: --nodez\nDid you mean --node, --nodes?'],
    [['cluster', 'stop', '--kube'], 2, '--kube goes with "keel cluster up"'],
  ])('explains what is wrong with %j, status %i', async (args, status, text) => {
    const { code, stderr } = await keel(args);
    expect(stderr).toContain(text);
    // The error must not scroll out of sight.
    expect(stderr.split('\n').length).toBeLessThan(24);
    expect(code).toBe(status);
  });

  test('keel server names a port in use and creates no folder', async () => {
    const port = clientPorts[0];
    const url = `http://127.0.0.1:${port}`;
    const { code, stderr } = await keel([
      'server',
      '--name=other',
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      '--listen-peer-urls=http://127.0.0.1:0',
    ]);
    expect(stderr).toContain(`127.0.0.1:${port}`);
    expect(stderr).toContain('address already in use');
    expect(code).toBe(1);
    expect(readdirSync(dir)).not.toContain('other.etcd');
  });

  test(
    'stops all members at SIGINT, and keel server then refuses the folder of another member',
    needsSystem('posix'),
    async () => {
      const exited = new Promise<number | null>((resolve) => up.once('exit', resolve));
      up.kill('SIGINT');
      expect(await exited).toBe(0);
      expect(output.match(/keel: n\d ended$/gm)).toHaveLength(4); // n2 twice
      expect((await keel(['cluster', 'status'])).stderr).toMatch(
        /no cluster is running on .*data; start it with "keel cluster up"/,
      );

      const [peer] = await freePorts(1);
      const { code, stderr } = await keel([
        'server',
        '--name=stranger',
        '--data-dir=data/n1',
        '--initial-cluster-token=other',
        `--listen-peer-urls=http://127.0.0.1:${peer}`,
        `--initial-advertise-peer-urls=http://127.0.0.1:${peer}`,
        '--listen-client-urls=http://127.0.0.1:0',
        '--advertise-client-urls=http://127.0.0.1:0',
      ]);
      expect(stderr).toMatch(
        /data\/n1 belongs to member \\"n1\\" \([0-9a-f]+ of cluster [0-9a-f]+\), not \\"stranger\\"/,
      );
      expect(code).toBe(1);
    },
  );
});
