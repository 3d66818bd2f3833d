// @module-tag extended
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM, onPath } from '../support/programs/binaries.js';
import { skipFor } from '../support/vitest/tiers.js';

const KEELCTL = join(dirname(KEEL_PROGRAM), 'keelctl.js');
const IN_TERMINAL = skipFor(!(process.platform === 'linux' && onPath('script')) && 'needs script of util-linux');
const inTerminal = (line: string) => [
  '-qec',
  `stty cols 80; exec '${process.execPath}' '${KEELCTL}' ${line}`,
  '/dev/null',
];
const closedEndpoints = async (count: number) => (await freePorts(count)).map((port) => `127.0.0.1:${port}`);

for (const command of ['put a b', 'watch a', '--user u:p get a', 'history a']) {
  test(`in a terminal, "${command}" says that nothing listens while it still waits`, IN_TERMINAL, async () => {
    const endpoints = await closedEndpoints(2);
    const terminal = spawn('script', inTerminal(`--endpoints ${endpoints} --command-timeout 1h ${command}`));
    const closed = once(terminal, 'close');
    let screen = '';
    terminal.stdout.on('data', (chunk) => (screen += chunk));
    try {
      await expect.poll(() => screen, { timeout: 60_000 }).toContain(`nothing listens at ${endpoints.join(', ')}`);
      expect(terminal.exitCode).toBeNull();
    } finally {
      terminal.stdin.write('\u0003');
      await closed;
    }
  });
}

test('a terminal gets no JSON, a pipe gets no notice, and both get the same exit code', IN_TERMINAL, async () => {
  const line = `--endpoints ${await closedEndpoints(1)} --command-timeout 1s get a`;
  const terminal = spawnSync('script', inTerminal(line), { encoding: 'utf8' });
  const pipe = spawnSync(process.execPath, [KEELCTL, ...line.split(' ')], { encoding: 'utf8' });
  expect(terminal.stdout).toMatch(/^[^{]*Error: context deadline exceeded\r\n$/);
  expect(pipe.stderr).toMatch(/^(\{"level":"warn".*"last attempt failed".*\}\n)?Error: context deadline exceeded\n$/);
  expect([terminal.status, pipe.status]).toEqual([1, 1]);
});
