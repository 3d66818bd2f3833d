import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { isAlive, pidsWithEnv } from '../../../../src/kube/node/host/processes.js';
import { ContainerRun } from '../../../../src/kube/node/process/container-run.js';
import { execIn, outcomeOf } from '../../../../src/kube/node/process/session.js';
import { untilPasses } from '../../../support/time/until.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { withFewDescriptors } from '../../support/few-descriptors.js';

/** Valid as keys of ConfigMaps, but not as variables of a shell. */
const FOREIGN = { 'data-1': "it's", 'data.2': 'two\nlines', '-3': '' };

describe('one run of a container', needsSystem('linux'), () => {
  let dir: string;
  const mark = (): string => `KEEL_TEST_RUN=${dir}`;
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'keel-run-'));
  });
  afterEach(() => {
    for (const pid of pidsWithEnv(mark())) process.kill(pid, 'SIGKILL');
    rmSync(dir, { recursive: true, force: true });
  });

  const start = (...command: string[]): Promise<ContainerRun> =>
    ContainerRun.start({
      id: 'x',
      dir,
      namespaces: null,
      holder: null,
      view: null,
      command,
      env: { PATH: process.env.PATH ?? '', KEEL_TEST_RUN: dir, ...FOREIGN },
      hostname: '',
      workingDir: dir,
      tty: false,
      stdin: false,
      stdinOnce: false,
      stopSignal: '',
      messageFile: join(dir, 'last'),
      messageFromLog: true,
      now: () => Date.now(),
    });

  test('passes all variables to the program and to commands, whatever their names', async () => {
    const write = "require('fs').writeFileSync('seen', JSON.stringify(process.env)); setInterval(() => {}, 9999)";
    const run = await start('node', '-e', write);
    const seen = await untilPasses(() => JSON.parse(readFileSync(join(dir, 'seen'), 'utf8')));
    expect(seen).toMatchObject(FOREIGN);
    const command = ['node', '-p', 'JSON.stringify(process.env)'];
    const session = execIn(run, null, { container: 'c', command, stdin: false, tty: false });
    expect(JSON.parse((await outcomeOf(session, 0)).output)).toMatchObject(FOREIGN);
    run.stop(0);
    await run.exited;
  });

  test('is killed if it cannot be recorded', async () => {
    // As on a full disk: its program runs by then.
    mkdirSync(join(dir, 'run.json'));
    await expect(start('sleep', '60')).rejects.toThrow('failed to start the container: EISDIR');
    await expect.poll(() => pidsWithEnv(mark())).toEqual([]);
  });

  test('can be stopped after its folder was deleted', async () => {
    const run = await start('sleep', '60');
    rmSync(dir, { recursive: true, force: true });
    run.stop(0);
    expect(await run.exited).toMatchObject({ exitCode: 137 });
  });

  test('fails to start without free file descriptors', async () => {
    await withFewDescriptors(2, () =>
      expect(start('true')).rejects.toThrow('failed to start the container: spawn sh EMFILE'),
    );
  });

  test('survives a lack of file descriptors, and its exit is noticed later', async () => {
    const run = await start('sleep', '60');
    const { pid, began } = run.record;
    await withFewDescriptors(0, async () => {
      expect(isAlive(pid, began)).toBe(true);
      run.stop(60_000);
      // We are its parent: when it is no more we have heard of it, and have looked.
      await expect.poll(() => isAlive(pid, began)).toBe(false);
    });
    expect(await run.exited).toMatchObject({ exitCode: 143 });
  });

  test('reports the end of a long termination message, as the kubelet does', async () => {
    const run = await start('sh', '-c', 'head -c 100000 /dev/zero | tr "\\0" x >last; printf "the end" >>last');
    expect(await run.exited).toMatchObject({ message: `${'x'.repeat(4096 - 7)}the end` });
  });

  test('limits the output of a command that is kept', async () => {
    const run = await start('sleep', '60');
    const command = ['sh', '-c', 'yes | head -c 1000000; exit 3'];
    const outcome = await outcomeOf(execIn(run, null, { container: 'c', command, stdin: false, tty: false }), 0);
    expect(outcome).toEqual({ status: 3, output: 'y\n'.repeat(5 * 1024) });
    run.stop(0);
    await run.exited;
  });
});
