import { setImmediate as settled } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Turns } from '../../../src/client/calls/turns.js';
import { errorOf, listenersOf, track } from '../concurrency/world.js';

const never = () => new AbortController().signal;

test('tasks get their turns one by one, in the order of their arrival', async () => {
  const turns = new Turns();
  const tasks = [1, 2, 3].map(() => track(turns.take('a', never())));
  for (const served of [1, 2, 3]) {
    await settled();
    expect(tasks.map(({ state }) => state)).toEqual(tasks.map((_, i) => (i < served ? 'resolved' : 'waits')));
    expect([turns.isTaken('a'), turns.isTaken('b')]).toEqual([true, false]);
    turns.pass('a');
  }
  expect(turns.isTaken('a')).toBe(false);
});

test('a task whose signal has fired does not take a free turn', async () => {
  const turns = new Turns();
  expect(await errorOf(turns.take('a', AbortSignal.abort('bye')))).toMatchObject({
    code: 'ERR_CANCELED',
    cause: 'bye',
  });
  expect(turns.isTaken('a')).toBe(false);
});

test('a task that gives up is passed over, and no task leaves a listener on its signal', async () => {
  const turns = new Turns();
  const [impatient, patient] = [new AbortController(), never()];
  await turns.take('a', never());
  const second = errorOf(turns.take('a', impatient.signal));
  const third = track(turns.take('a', patient));
  impatient.abort('bye');
  expect(await second).toMatchObject({ code: 'ERR_CANCELED', cause: 'bye' });
  turns.pass('a');
  await settled();
  expect([third.state, listenersOf(impatient.signal), listenersOf(patient)]).toEqual(['resolved', 0, 0]);
});
