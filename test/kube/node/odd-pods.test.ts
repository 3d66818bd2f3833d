/** Pods that the API accepts cannot end or occupy the process of their node. */
import { expect, test, vi } from 'vitest';
import type { ApiClient } from '../../../src/kube/kit/index.js';
import { controllerContext } from '../../../src/kube/kit/index.js';
import { expand, expandAll } from '../../../src/kube/node/process/environment.js';
import { stepsOf } from '../../../src/kube/node/sim/sim-command.js';
import type { LogLine } from '../../../src/util/log.js';
import { memoryLogger } from '../../../src/util/log.js';

test('an exception in a timer of a controller or node is logged', async () => {
  const lines: LogLine[] = [];
  const { clock } = controllerContext({ client: {} as ApiClient, log: memoryLogger(lines) });
  clock.setTimeout(() => JSON.parse('{'), 0);
  await vi.waitFor(() => expect(JSON.stringify(lines)).toContain('a timer failed'));
});

test('a simulated loop of nothing but spaces is read at once', () => {
  const spaces = ' '.repeat(900);
  expect(stepsOf(['sh', '-c', `while :${spaces}do ${spaces}done${spaces}1`])).toBeNull();
});

test('a simulated loop that sleeps no time gets a pause', () => {
  expect(stepsOf(['sh', '-c', 'while true; do sleep 0; done'])).toContainEqual({ kind: 'sleep', ms: 1000 });
});

test('variables cannot expand without bound', () => {
  const env = { A: 'a'.repeat(100_000) };
  expect(() => expand('$(A)'.repeat(100), env)).toThrow('the variables expand to more than');
  expect(() => expandAll(new Array(100).fill('$(A)'), env)).toThrow('the variables expand to more than');
  expect(expand('$(B) $($$', env)).toBe('$(B) $($');
});
