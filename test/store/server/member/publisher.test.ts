import { expect, test } from 'vitest';
import { nullLogger } from '../../../../src/base/util/interfaces/log.js';
import { refusal } from '../../../../src/store/server/errors.js';
import type { Completion } from '../../../../src/store/server/index.js';
import { Publisher } from '../../../../src/store/server/member/publisher.js';
import { VirtualTime } from '../../../support/time/virtual-time.js';

function setup() {
  const time = new VirtualTime();
  const attempts: { at: number; done: Completion<unknown> }[] = [];
  let published = 0;
  const parts = {
    env: time.env(),
    log: nullLogger,
    clusterId: 1n,
    memberId: 1n,
    config: { name: 'a', advertiseClientUrls: [] },
    raft: { lastIndex: 1 },
    hub: { metrics: () => [], runsEtcd: () => false },
    proposer: {
      propose: (_kind: number, _body: Buffer, done: Completion<never>) =>
        void attempts.push({ at: time.now, done: done as Completion<unknown> }),
    },
  };
  const publisher = new Publisher(parts, () => published++);
  return { publisher, attempts, time, published: () => published };
}

test('a publish attempt that was lost with its leader does not delay the next', () => {
  const { publisher, attempts, time, published } = setup();
  publisher.start();
  time.advance(2500);
  expect(attempts.map((attempt) => attempt.at)).toEqual([0, 1000, 2000]);
  attempts[1]?.done.ok(undefined);
  attempts[0]?.done.fail(refusal('ERR_TIMEOUT'));
  attempts[2]?.done.ok(undefined);
  time.advance(6000);
  expect(published()).toBe(1);
  expect(attempts).toHaveLength(3);
});

test('a stopped publisher makes no more attempts', () => {
  const { publisher, attempts, time, published } = setup();
  publisher.start();
  publisher.stop();
  attempts[0]?.done.ok(undefined);
  time.advance(5000);
  expect(published()).toBe(0);
  expect(attempts).toHaveLength(1);
});
