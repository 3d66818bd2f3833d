import { expect, test } from 'vitest';
import type { KeelClient } from '../../../src/client/index.js';
import { Election, Mutex, Session } from '../../../src/client/index.js';
import { errorOf, simulated } from './world.js';

type Call = (session: Session, options: never) => Promise<unknown>;

const work = () => undefined;
const TIMEOUT = { timeout: 'signal: AbortSignal.timeout(ms)' };
const SECONDS = 'ttl (in seconds)';

/** Each call, with the spellings of other libraries and the advice that each gets. */
const CALLS: [string, Call, Record<string, string>][] = [
  ['lock', (session, options) => new Mutex(session, 'a').lock(options), TIMEOUT],
  ['campaign', (session, options) => new Election(session, 'a').campaign('', options), TIMEOUT],
  ['observe', (session, options) => new Election(session, 'a').observe(options).next(), TIMEOUT],
  [
    'Session.open',
    ({ client }, options) => Session.open(client, options),
    { ttlMs: SECONDS, ttlSeconds: 'ttl', timeout: SECONDS, leaseId: 'lease' },
  ],
  [
    'withLock',
    ({ client }, options) => client.withLock('a', work, options),
    {
      ttlMs: SECONDS,
      ttlSeconds: 'ttl',
      abortSignal: 'signal',
      timeout: 'waitMs',
      timeoutMs: 'waitMs',
      wait: 'waitMs',
      ifAvailable: 'waitMs: 0',
    },
  ],
  [
    'stm',
    ({ client }, options) => client.stm(work, options),
    { isolationLevel: 'isolation', level: 'isolation', timeout: 'timeoutMs', if: 'guard' },
  ],
  ['update', ({ client }, options) => client.update('a', work, options), { timeout: 'timeoutMs', if: 'guard' }],
];

test.each(CALLS)(
  '%s refuses a misspelled option with the right name, and sends nothing (C6)',
  simulated(async (world, subject: string, call: Call, advice: Record<string, string>) => {
    const { session, line } = await world.session();
    for (const [wrong, right] of Object.entries(advice)) {
      expect(await errorOf(call(session, { [wrong]: 1 } as never))).toMatchObject({
        code: 'ERR_INVALID_ARGUMENT',
        message: `${subject}: unknown option "${wrong}". Did you mean ${right}?`,
      });
    }
    expect(line.takeCalls()).toEqual([]);
  }),
);

test(
  'an impossible argument is refused with its name and with what it must be',
  simulated(async ({ other }) => {
    const levels = 'serializable-snapshot, serializable, repeatable-reads, read-committed';
    const calls: [(client: KeelClient) => Promise<unknown>, RegExp][] = [
      [(client) => client.withLock('a', 'work' as never), /the work under a lock .*a function/],
      [(client) => client.withLock('a', work, { waitMs: -1 }), /waitMs .*not negative/],
      [(client) => client.stm(work, { isolation: 'snapshot' as never }), new RegExp(`isolation .*one of ${levels}`)],
      [(client) => client.stm(work, { guard: null as never }), /guard .*lock\.guard\(\)/],
    ];
    for (const [call, words] of calls) {
      const { code, message } = await errorOf(call(other));
      expect([code, message]).toEqual(['ERR_INVALID_ARGUMENT', expect.stringMatching(words)]);
    }
  }),
);

test(
  'the lease of a session lasts 60 s and that of withLock 15 s, unless the options give a ttl (L1)',
  simulated(async ({ other }) => {
    const ttlOf = async (lease: bigint) => (await other.lease.timeToLive(lease)).grantedTtl;
    const ttlOfLock = async () => ttlOf((await other.leader('a'))!.lease);
    expect(await ttlOf((await Session.open(other)).lease)).toBe(60);
    expect(await ttlOf((await Session.open(other, { ttl: 7 })).lease)).toBe(7);
    expect(await other.withLock('a', ttlOfLock)).toBe(15);
    expect(await other.withLock('a', ttlOfLock, { ttl: 7 })).toBe(7);
  }),
);
