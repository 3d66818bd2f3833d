// @module-tag extended

import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM, missing } from '../support/programs/binaries.js';
import { skipFor } from '../support/vitest/tiers.js';

const reason = missing('keel');

describe('keel cluster up --kube', skipFor(reason), () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-cluster-kube-'));
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  function up(...flags: string[]) {
    const child = spawn(process.execPath, [KEEL_PROGRAM, 'cluster', 'up', ...flags], { cwd: dir });
    const said = { text: '', code: null as number | null };
    child.stdout.on('data', (chunk) => (said.text += chunk));
    child.stderr.on('data', (chunk) => (said.text += chunk));
    child.on('close', (code) => {
      said.code = code;
    });
    return { child, said };
  }

  test('starts three members and an API on them, stops all at Ctrl-C or after an unknown flag, and leaves only the key of its backups after reset', async () => {
    const ports = await freePorts(6);
    const members = ['n1', 'n2', 'n3'].map((name, i) => ({
      name,
      listenClientUrls: `http://127.0.0.1:${ports[i]}`,
      listenPeerUrls: `http://127.0.0.1:${ports[i + 3]}`,
    }));
    writeFileSync(join(dir, 'cluster.config.json'), JSON.stringify({ dataDir: 'data', members }));

    const { child, said } = up('--kube', '--kube-secure-port=0');
    await expect.poll(() => said.text).toContain('keel: export KUBECONFIG=');
    const kubeconfig = /KUBECONFIG=(.*)\n/.exec(said.text)?.[1] ?? '';
    expect(existsSync(kubeconfig)).toBe(true);
    expect(said.text).toMatch(/Kubernetes API at https:\/\/127\.0\.0\.1:\d+, ready in/);
    child.kill('SIGINT');
    await expect.poll(() => said.code).toBe(0);

    const wrong = up('--kube-nope=1');
    await expect.poll(() => wrong.said.code).toBe(2);
    expect(wrong.said.text).toContain('Error: unknown flag: --kube-nope');

    execFileSync(process.execPath, [KEEL_PROGRAM, 'cluster', 'reset', '--yes'], { cwd: dir });
    expect(readdirSync(join(dir, 'data'), { recursive: true })).toEqual([
      'kube',
      'kube/pki',
      'kube/pki/encryption.yaml',
    ]);
  }, 180_000);
});
