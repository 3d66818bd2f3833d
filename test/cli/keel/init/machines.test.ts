import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isRunning } from '../../../support/programs/is-running.js';
import { until } from '../../../support/time/until.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { Machines } from './machines.js';

test('closing the machines ends a shell that still waits on one of them', needsSystem('linux'), async () => {
  const machines = new Machines();
  mkdirSync(machines.pathOn('one', 'root'), { recursive: true });
  const file = machines.pathOn('one', 'root/shell');
  const waiting = machines.run([`ssh root@one 'echo $$ >new; mv new shell; until false; do sleep 1; done'`]);
  await until(() => existsSync(file));
  const pid = Number(readFileSync(file, 'utf8'));
  expect(isRunning(pid)).toBe(true);

  machines.close();
  await expect(waiting).rejects.toThrow('after these commands');
  await until(() => !isRunning(pid));
});
