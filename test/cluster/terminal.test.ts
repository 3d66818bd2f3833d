// @module-tag extended
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { KEEL_PROGRAM, onPath } from '../support/programs/binaries.js';
import { skipFor } from '../support/vitest/tiers.js';
import { LocalCluster } from './local-cluster.js';

const [COLUMNS, ROWS] = [80, 24];
const PATIENT = { timeout: 60_000 };

test(
  "the README's election fits on a terminal of 80 columns and 24 rows, and the log has the members' JSON",
  skipFor(!(process.platform === 'linux' && onPath('script')) && 'needs script of util-linux'),
  async () => {
    await using cluster = await LocalCluster.of(['infra1', 'infra2', 'infra3']);
    const command = `stty cols ${COLUMNS} rows ${ROWS}; exec '${process.execPath}' '${KEEL_PROGRAM}' cluster up`;
    // Each member warns of the first variable, and would reject the second.
    const env = { PATH: process.env.PATH, ETCD_MISTYPED: 'x'.repeat(200), ETCD_NAME: 'other' };
    const terminal = spawn('script', ['-qec', command, '/dev/null'], { cwd: cluster.dir, env });
    const closed = once(terminal, 'close');
    let screen = '';
    terminal.stdout.on('data', (chunk) => (screen += chunk));
    await expect.poll(() => screen, PATIENT).toContain('keel: leader');
    await cluster.ok('cut leader');
    await expect
      .poll(() => cluster.ok('logs'), PATIENT)
      .toMatch(/\| \{"level":"warn".*cannot connect to a remote peer/);
    await cluster.ok('heal');
    const lines = screen.trimEnd().split('\r\n');
    await cluster.ok('stop');
    await closed;

    expect(lines).toContain("keel: the members' full log is in data/cluster.run.log");
    expect(
      lines.reduce((rows, line) => rows + Math.ceil(line.length / COLUMNS), 0),
      screen,
    ).toBeLessThanOrEqual(ROWS);
    const warnings = lines.filter((line) => !/^(keel:| ) /.test(line));
    expect(warnings.filter((line) => line.includes('unrecognized environment variable'))).toHaveLength(3);
    for (const warning of warnings) expect(warning).toMatch(/^(?=.{1,80}$)\d\d:\d\d:\d\d infra\d /);
    expect(lines.slice(lines.findIndex((line) => line.includes('is cut'))).join()).not.toContain('remote peer');
  },
);
