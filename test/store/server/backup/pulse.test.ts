import { describe, expect, test } from 'vitest';
import { Clocks } from '../../../../src/store/server/backup/clocks.js';
import { beat, isInUse } from '../../../../src/store/server/backup/pulse.js';
import { Machine, WALL } from './machine.js';

const PULSE = 'v2/h/pulse';

describe('a pulse', () => {
  test("is an empty file whose time shows the destination's clock to a second", () => {
    const machine = new Machine();
    const clocks = new Clocks(machine.env.clock);
    machine.objects.disturb(/^put/, 30);
    machine.run(beat(machine.env, machine.objects, 'h', clocks));
    expect(machine.objects.stored.get(PULSE)?.bytes).toHaveLength(0);
    expect(clocks.destination).toEqual([WALL + 30, WALL + 1060]);
  });

  test('fails if the destination does not list it', () => {
    const machine = new Machine();
    machine.objects.list = (_, done) => done(null, []);
    const task = beat(machine.env, machine.objects, 'h', new Clocks(machine.env.clock));
    expect(() => machine.run(task)).toThrow('v2/h/pulse was written, and the destination does not list it');
  });
});

describe('a history with a pulse every 1000 ms', () => {
  /** @returns whether the history is in use, and the time that it took to find out */
  function watch(writtenAt: number[], deletedAt = Infinity) {
    const machine = new Machine();
    const { env, objects } = machine;
    for (const ms of writtenAt) env.timers.set(ms, () => objects.set(PULSE));
    if (deletedAt < Infinity) env.timers.set(deletedAt, () => objects.stored.clear());
    return [machine.run(isInUse(env, objects, 'h', 1000)), machine.elapsed];
  }

  test('is free at once if it has no pulse', () => {
    expect(watch([])).toEqual([false, 0]);
  });

  test('is free after two and a half pulses have failed to come', () => {
    expect(watch([0])).toEqual([false, 2500]);
  });

  test("is free after a single change, which may be a late write of this cluster's former process", () => {
    expect(watch([0, 900])).toEqual([false, 3500]);
  });

  test('is in use after two changes', () => {
    expect(watch([0, 100, 1100])).toEqual([true, 1250]);
  });

  test('is free when its pulse is deleted', () => {
    expect(watch([0, 100], 600)).toEqual([false, 750]);
  });
});
