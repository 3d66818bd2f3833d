import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { needsSystem } from '../support/vitest/systems.js';

const ARRANGEMENTS: [string, (dir: string) => void, RegExp][] = [
  ['in a clone', (dir) => symlinkSync(dirname(dirname(KEEL_PROGRAM)), join(dir, 'dist')), /^node dist\/cli\/keel.js /],
  ['outside of its clone', () => {}, /^node '?\//],
  ['with keel on the PATH', (dir) => symlinkSync(KEEL_PROGRAM, join(dir, 'bin', 'keel')), /^keel /],
  [
    "with another package's keel on the PATH",
    (dir) => {
      writeFileSync(join(dir, 'other.js'), '');
      symlinkSync(join(dir, 'other.js'), join(dir, 'bin', 'keel'));
    },
    /^node '?\//,
  ],
];

for (const [where, arrange, start] of ARRANGEMENTS) {
  test(`a hint works when it is pasted ${where}`, needsSystem('posix'), () => {
    const dir = mkdtempSync(join(tmpdir(), 'keel-hints-'));
    onTestFinished(() => rmSync(dir, { recursive: true }));
    mkdirSync(join(dir, 'bin'));
    symlinkSync(process.execPath, join(dir, 'bin', 'node'));
    arrange(dir);
    const options = { cwd: dir, env: { PATH: join(dir, 'bin') }, encoding: 'utf8' } as const;
    const { stderr } = spawnSync(process.execPath, [KEEL_PROGRAM, 'cluster', 'kill'], options);
    const [, hint = ''] = /Use "(.*)"/.exec(stderr) ?? [];
    expect(hint).toMatch(start);
    expect(spawnSync('/bin/sh', ['-c', hint], options).stdout).toContain('keel cluster heal');
  });
}
