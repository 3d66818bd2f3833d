import { once } from 'node:events';
import { expect, test } from 'vitest';
import { REAL_CLOCK } from '../../../src/kube/kit/index.js';
import { rulesOf } from '../../../src/kube/node/sim/rules.js';
import { SimContainer } from '../../../src/kube/node/sim/sim-container.js';
import { runSimulated } from '../../../src/kube/node/sim/sim-session.js';
import { HandClock } from '../support/hand-clock.js';
import { podOf } from './pod-of.js';

test.each([
  ['Never', 'ends'],
  ['OnFailure', 'ends'],
  ['Always', 'runs on'],
])('with restartPolicy %s a program that is not simulated %s', (restartPolicy, end) => {
  const spec = { name: 'c', command: ['wget', 'web:80'], resources: {} };
  const { runMs, exitCode } = rulesOf(podOf([spec], { restartPolicy }), spec, 'main');
  expect([runMs === null ? 'runs on' : 'ends', exitCode]).toEqual([end, 0]);
});

test.each([
  [[], {}, [expect.stringContaining('nothing ran')]],
  [['nginx'], {}, [expect.stringContaining('nothing ran')]],
  [['nginx'], { 'sim.keel/log': 'served' }, ['served']],
  [['echo', 'hello'], {}, ['hello']],
  [['sleep', '5'], {}, []],
])(
  'the command %j with the annotations %j logs that nothing ran only if nothing is simulated',
  async (command, annotations, lines) => {
    const spec = { name: 'c', command, resources: {} };
    const pod = { ...podOf([spec]), metadata: { annotations } };
    const { log } = new SimContainer('sim://c', new HandClock(), () => rulesOf(pod, spec, 'main'), 0, 0);
    const logged: string[] = [];
    await log.read({ follow: false }, ({ text }) => logged.push(text), new AbortController().signal);
    expect(logged).toEqual(lines);
  },
);

test.each([
  ['Always', 'nginx', 0],
  ['Never', 'report', 143],
  ['OnFailure', 'sleep infinity', 143],
])(
  'with restartPolicy %s, the simulated program %j exits with %i when it is stopped',
  async (restartPolicy, command, code) => {
    const spec = { name: 'c', command: command.split(' '), resources: {} };
    const clock = new HandClock();
    const run = new SimContainer(
      'x',
      clock,
      () => rulesOf(podOf([spec], { restartPolicy }), spec, 'main'),
      0,
      clock.now(),
    );
    run.stop(30_000);
    await clock.pass(100);
    expect((await run.exited).exitCode).toBe(code);
  },
);

/** Runs a container for a simulated week. */
async function weekOf(command: string[], restartPolicy = 'Always') {
  const env = [
    { name: 'PAUSE', value: '7' },
    { name: 'SECRET', valueFrom: {} },
  ];
  const spec = { name: 'c', command, env, resources: {} };
  const pod = podOf([spec], { restartPolicy });
  const clock = new HandClock();
  const run = new SimContainer('x', clock, () => rulesOf(pod, spec, 'main'), 0, clock.now());
  await clock.pass(7 * 86_400_000);
  if (!run.isOver) return 'keeps running';
  const { exitCode, startedAt, finishedAt } = await run.exited;
  return `exits with ${exitCode} after ${Math.floor((finishedAt - startedAt) / 1000)} s`;
}

test.each([
  ['sleep 365d', 'keeps running'],
  ['sleep 1d 2h', 'exits with 0 after 93600 s'],
  ['sleep 1m30s', 'exits with 0 after 90 s'],
  ['sleep $PAUSE', 'exits with 0 after 7 s'],
  ['sleep "$(PAUSE)m"; exit $PAUSE', 'exits with 7 after 420 s'],
  ['sleep $SECRET', 'keeps running'],
  ['sleep $((60 * 60))', 'keeps running'],
  ['exit $SECRET', 'keeps running'],
  ['sleep 5 >/dev/null 2>&1 # wait; exit 1', 'exits with 0 after 5 s'],
  ['sleep 5 & wait $!', 'exits with 0 after 5 s'],
  ['echo up & tail -f /dev/null', 'keeps running'],
  ['true | tail -f /dev/null', 'keeps running'],
  ['echo "a; exit 1" &&\n sleep 5', 'exits with 0 after 5 s'],
  ['false || sleep 5', 'exits with 0 after 5 s'],
  ['false; sleep 5', 'exits with 0 after 5 s'],
  ['false && sleep 5', 'exits with 1 after 0 s'],
])('a simulated container with the script %j %s', async (script, outcome) => {
  expect(await weekOf(['sh', '-c', script])).toBe(outcome);
});

test('a simulated shell with -e stops at the first command that fails', async () => {
  expect(await weekOf(['sh', '-ec', 'false || true; sleep 1; false; sleep 5'])).toBe('exits with 1 after 1 s');
});

test('in a pod that is not restarted, a sleep of an unknown time takes a moment', async () => {
  expect(await weekOf(['sh', '-c', 'sleep $SECRET; exit 3'], 'Never')).toBe('exits with 3 after 1 s');
});

/** Behind the pause nobody hears of an exception but the process. */
const MANY = `sleep 0.01;${'echo a;'.repeat(20_000)}exit 3`;

test('a simulated script of many steps runs to its end', async () => {
  const spec = { name: 'c', command: ['sh', '-c', MANY], resources: {} };
  const pod = podOf([spec]);
  const rules = () => rulesOf(pod, spec, 'main');
  const run = new SimContainer('x', REAL_CLOCK, rules, 0, REAL_CLOCK.now());
  expect(await run.exited).toMatchObject({ exitCode: 3 });
});

test('a simulated command of many steps runs to its end', async () => {
  const command = ['sh', '-c', MANY];
  const session = runSimulated(REAL_CLOCK, { container: 'c', command, stdin: false, tty: false });
  let bytes = 0;
  session.stdout.on('data', (chunk: Buffer) => (bytes += chunk.length));
  await once(session.stdout, 'end');
  expect([await session.exited, bytes]).toEqual([3, 40_000]);
});
