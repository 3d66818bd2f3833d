import { describe, expect, test } from 'vitest';
import type { PeerReply } from '../../../../src/store/peer/index.js';
import type { ServerError } from '../../../../src/store/server/errors.js';
import { refusal, SERVER_ERROR_CODES } from '../../../../src/store/server/errors.js';
import { LeaderCalls } from '../../../../src/store/server/requests/leader-calls.js';
import { VirtualTime } from '../../../support/time/virtual-time.js';

/** A follower that calls its leader, on a clock that the test advances. */
class Bench {
  readonly time = new VirtualTime();
  leader = 7n;
  readonly id = 1n;
  asked = 0;
  answer: (reply: PeerReply) => void = () => {};
  readonly outcomes: unknown[] = [];
  readonly calls: LeaderCalls;

  constructor() {
    this.calls = new LeaderCalls({ env: this.time.env() as never, raft: this, hub: this as never });
  }

  request(_to: bigint, _kind: string, _body: unknown, _timeoutMs: number, reply: PeerReply): void {
    this.asked++;
    this.answer(reply);
  }

  ask(
    local: (cb: (err: ServerError | null, answer: number | null) => void) => void = () => expect.fail('asked here'),
  ): void {
    this.calls.call('lease-renew', { id: '1' }, 1000, local, (err, answer) => this.outcomes.push(err?.code ?? answer));
  }
}

const says =
  (code: string, message = code) =>
  (reply: PeerReply) =>
    reply(Object.assign(new Error(message), { code }), null);

/** The next leader may answer otherwise. */
const RETRIABLE = [
  ...['ERR_NO_LEADER', 'ERR_LEADER_CHANGED', 'ERR_NOT_LEADER', 'ERR_NOT_PRIMARY_LESSOR', 'ERR_STOPPED'],
  ...['ERR_TIMEOUT', 'ERR_TIMEOUT_LEADER_FAIL', 'ERR_TIMEOUT_CONNECTION_LOST', 'ERR_TIMEOUT_WAIT_APPLIED'],
  ...['ERR_DEADLINE', 'ERR_TOO_MANY_REQUESTS'],
];

describe('a call to the leader', () => {
  test.each(SERVER_ERROR_CODES.filter((code) => !RETRIABLE.includes(code)))(
    'returns %s at once, without a retry',
    (code) => {
      const bench = new Bench();
      bench.answer = says(code);
      bench.ask();
      expect(bench.outcomes).toEqual([code]);
      bench.time.advance(2000);
      expect(bench.asked).toBe(1);
    },
  );

  test.each([...RETRIABLE, 'ERR_PEER_UNREACHABLE', 'ERR_PEER_TIMEOUT'])(
    'is retried with the current leader after %s',
    (code) => {
      const bench = new Bench();
      bench.answer = says(code);
      bench.ask();
      bench.time.advance(200);
      expect(bench.outcomes).toEqual([]);
      expect(bench.asked).toBeGreaterThan(2);
      bench.answer = (reply) => reply(null, 17);
      bench.time.advance(100);
      expect(bench.outcomes).toEqual([17]);
    },
  );

  test('returns an unknown error code as ERR_INTERNAL', () => {
    const bench = new Bench();
    bench.answer = says('ERR_OF_TOMORROW', 'not on a Sunday');
    bench.ask();
    expect(bench.outcomes).toEqual(['ERR_INTERNAL']);
    expect(bench.asked).toBe(1);
  });

  test('times out with ERR_NO_LEADER or ERR_TIMEOUT, depending on whether there is a leader', () => {
    for (const [leader, code] of [
      [7n, 'ERR_TIMEOUT'],
      [0n, 'ERR_NO_LEADER'],
    ] as const) {
      const bench = new Bench();
      bench.leader = leader;
      bench.answer = says('ERR_NOT_LEADER');
      bench.ask();
      bench.time.advance(2000);
      expect(bench.outcomes).toEqual([code]);
    }
  });

  test('is answered locally by the leader, and sent to the next one if leadership is lost meanwhile', () => {
    const bench = new Bench();
    bench.leader = bench.id;
    let turns = 0;
    bench.ask((cb) => {
      turns++;
      cb(refusal('ERR_NOT_LEADER'), null);
    });
    bench.leader = 7n;
    bench.answer = (reply) => reply(null, 3);
    bench.time.advance(100);
    expect([turns, bench.outcomes]).toEqual([1, [3]]);
    const final = new Bench();
    final.leader = final.id;
    final.ask((cb) => cb(refusal('ERR_LEARNER_NOT_READY'), null));
    expect(final.outcomes).toEqual(['ERR_LEARNER_NOT_READY']);
  });
});
