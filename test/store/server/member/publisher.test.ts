import { expect, test } from 'vitest';
import { nullLogger } from '../../../../src/base/util/log.js';
import { refusal } from '../../../../src/store/server/errors.js';
import type { Completion } from '../../../../src/store/server/index.js';
import { Publisher } from '../../../../src/store/server/member/publisher.js';

/** A publisher under a clock of whole milliseconds. */
function setup() {
  let now = 0;
  const timers: { at: number; fn: () => void }[] = [];
  const attempts: { at: number; done: Completion<unknown> }[] = [];
  let published = 0;
  const parts = {
    env: {
      timers: {
        set: (ms: number, fn: () => void) => timers.push({ at: now + ms, fn }),
        clear: () => {},
        defer: () => {},
      },
    },
    log: nullLogger,
    clusterId: 1n,
    memberId: 1n,
    config: { name: 'a', advertiseClientUrls: [] },
    proposer: {
      propose: (_kind: number, _body: Buffer, done: Completion<unknown>) => void attempts.push({ at: now, done }),
    },
  };
  const publisher = new Publisher(parts, () => published++);
  const run = (until: number) => {
    for (; now < until; now++) for (const t of timers.filter((timer) => timer.at === now)) t.fn();
  };
  return { publisher, attempts, run, published: () => published };
}

test('a publish attempt that was lost with its leader does not delay the next', () => {
  const { publisher, attempts, run, published } = setup();
  publisher.start();
  run(2500);
  expect(attempts.map((attempt) => attempt.at)).toEqual([0, 1000, 2000]);
  attempts[1]?.done.ok(undefined);
  attempts[0]?.done.fail(refusal('ERR_TIMEOUT'));
  attempts[2]?.done.ok(undefined);
  run(6000);
  expect(published()).toBe(1);
  expect(attempts).toHaveLength(3);
});

test('a stopped publisher makes no more attempts', () => {
  const { publisher, attempts, run, published } = setup();
  publisher.start();
  publisher.stop();
  attempts[0]?.done.ok(undefined);
  run(5000);
  expect(published()).toBe(0);
  expect(attempts).toHaveLength(1);
});
