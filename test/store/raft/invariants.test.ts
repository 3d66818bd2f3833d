import { describe, expect, it } from 'vitest';
import { Core } from '../../../src/store/raft/core.js';
import { MessageKind, NONE, validate } from '../../../src/store/raft/index.js';
import { Progress } from '../../../src/store/raft/progress.js';
import { sendTimeoutNow } from '../../../src/store/raft/replication.js';
import { Tracker } from '../../../src/store/raft/tracker.js';
import type { DriverOptions } from './support/driver.js';
import { configOf } from './support/driver.js';

// No input of `Raft` leads here. These checks stop a member before a bug of ours can harm its data.

const core = (options: DriverOptions = {}) => new Core(validate(configOf({ term: 3, ...options })));

function leading(options: DriverOptions = {}): Core {
  const r = core(options);
  r.becomeCandidate();
  r.becomeLeader();
  return r;
}

function send(to: bigint): void {
  const r = core();
  r.send(r.message(MessageKind.Heartbeat, to));
}

const progress = () => new Progress(2n, false, 4, 1000);

describe('raft stops', () => {
  it.each<[string, () => unknown, string]>([
    ['a leader asks for pre-votes', () => leading().becomePreCandidate(), 'a leader does not campaign'],
    ['a leader asks for votes', () => leading().becomeCandidate(), 'a leader does not campaign'],
    ['a follower becomes leader', () => core().becomeLeader(), 'only a candidate becomes leader'],
    ['a learner becomes leader', () => leading({ voters: [2], learners: [1] }), 'only a voter becomes leader'],
    ['a stranger becomes leader', () => leading({ voters: [2] }), 'only a voter becomes leader'],
    ['the term falls', () => core().becomeFollower(2, NONE), 'term 3 would fall to 2'],
    ['a member writes to itself', () => send(1n), 'a message to 1'],
    ['a member writes to nobody', () => send(NONE), 'a message to 0'],
    [
      'a member without the last entry is told to campaign',
      () => sendTimeoutNow(leading(), progress()),
      'leadership is handed to a member that lacks entries',
    ],
    [
      'a member is both voter and learner',
      () => new Tracker({ voters: [1n, 2n, 3n], learners: [2n] }, 4, 1000),
      'a member stands in the configuration twice',
    ],
    [
      'entries go to a member that waits for a snapshot',
      () => {
        const p = progress();
        p.becomeSnapshot(5);
        p.sent(6, 32);
      },
      'an append to a member that waits for a snapshot',
    ],
  ])('if %s', (_, bug, message) => expect(bug).toThrow(`raft: ${message}`));
});
