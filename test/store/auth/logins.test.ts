import { expect, test } from 'vitest';
import type { SlowCrypto } from '../../../src/base/util/interfaces/env.js';
import { Rng } from '../../../src/base/util/rng.js';
import { AuthUserAddRequest, AuthUserChangePasswordRequest } from '../../../src/base/wire/index.js';
import { simCrypto } from '../../../src/sim/env/crypto.js';
import { AuthStore, SimpleTokens } from '../../../src/store/auth/index.js';
import type { Completion } from '../../../src/store/server/api.js';
import type { AuthCallsParts } from '../../../src/store/server/requests/auth-calls.js';
import { AuthCalls } from '../../../src/store/server/requests/auth-calls.js';
import { authRefusal } from '../../../src/store/server/state/auth-errors.js';
import { VirtualTime } from '../../support/time/virtual-time.js';

const HASH_MS = 50;
const WRONG = authRefusal('auth-failed').code;
const TOO_MANY = 'ERR_TOO_MANY_REQUESTS';
const USERS = ['root', 'ann', 'bob', 'eve'];
const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const outcomes = (logins: { outcome: string }[]) => new Set(logins.map(({ outcome }) => outcome));

/** The Auth service in virtual time. Each user's password is its name, and a password is its own hash. */
function start() {
  const time = new VirtualTime();
  const hashed: string[] = [];
  const crypto: SlowCrypto = {
    ...simCrypto(new Rng(1), () => {}),
    bcryptCompare(password, hash, done) {
      hashed.push(password);
      time.set(HASH_MS, () => done(null, password === hash));
    },
  };
  const auth = new AuthStore({ put() {}, del() {} } as never, null);
  for (const name of USERS) auth.userAdd(AuthUserAddRequest.make({ name, hashedPassword: btoa(name) }));
  auth.userGrantRole('root', 'root');
  auth.enable();
  const parts = {
    auth,
    env: { crypto, timers: time, clock: time.clock },
    tokens: { prefix: () => '' },
    log: { warn() {} },
    reads: { whenCurrent: (_: unknown, go: () => void) => go() },
    proposer: { propose: (_kind: number, _body: Buffer, done: Completion<string>) => done.ok('token') },
  };
  const calls = new AuthCalls(parts as unknown as AuthCallsParts, 10);
  const send = (name: string, password = name, host = 0) => {
    const login = { deadline: 0, remote: `host${host}:1`, isOver: false, outcome: 'waiting' };
    calls.authenticate(name, password, login, {
      ok: () => (login.outcome = 'OK'),
      fail: ({ code }) => (login.outcome = code),
    });
    return login;
  };
  const logIn = (name: string, password = name): string => {
    const login = send(name, password);
    time.advance(HASH_MS);
    return login.outcome;
  };
  return { time, hashed, auth, calls, send, logIn };
}

test.each([1, 4])('3,000 clients of %i users log in at once, for at most two hashes a user', (users) => {
  const { time, hashed, send } = start();
  const logins = times(3000, (i) => send(USERS[i % users]!, undefined, i % 7));
  time.advance(users * HASH_MS);
  expect(outcomes(logins)).toEqual(new Set(['OK']));
  expect(hashed.length).toBeLessThanOrEqual(2 * users);
});

test('a verified password is forgotten after three minutes, however often it is used', () => {
  const { time, hashed, logIn } = start();
  const counts = times(4, () => {
    logIn('ann');
    time.advance(60_000);
    return hashed.length;
  });
  expect(counts).toEqual([1, 1, 1, 2]);
});

test('a verified password is valid for no other user, and for no new user of the same name', () => {
  const { auth, logIn } = start();
  expect([logIn('ann'), logIn('bob'), logIn('bob', 'ann')]).toEqual(['OK', 'OK', WRONG]);
  auth.userDelete('ann');
  auth.userAdd(AuthUserAddRequest.make({ name: 'ann', hashedPassword: btoa('new') }));
  expect(logIn('ann')).toBe(WRONG);
});

test.each([0, HASH_MS])('a password that changes %i ms after a login with it has begun is refused', (ms) => {
  const { time, auth, send, logIn } = start();
  send('ann');
  time.advance(ms);
  auth.userChangePassword(AuthUserChangePasswordRequest.make({ name: 'ann', hashedPassword: btoa('new') }));
  time.advance(1000);
  expect([logIn('ann'), logIn('ann', 'new')]).toEqual([WRONG, 'OK']);
});

test('wrong passwords whose callers leave are counted, and then the verified password is refused too', () => {
  const { time, send, logIn } = start();
  logIn('ann');
  for (const login of times(10, (i) => send('ann', `wrong ${i}`))) login.isOver = true;
  time.advance(5 * HASH_MS);
  expect(logIn('ann')).toBe(TOO_MANY);
});

test('a verified password gets no earlier response than the wrong ones before it, whatever their addresses', () => {
  const { time, hashed, send, logIn } = start();
  logIn('ann');
  const logins = times(200, (i) => send('ann', i === 40 || i === 150 ? 'ann' : `wrong ${i}`, i));
  while (logins[40]!.outcome === 'waiting') time.advance(1);
  expect(hashed.length).toBeGreaterThan(40);
  expect(outcomes(logins.slice(64))).toEqual(new Set([TOO_MANY]));
});

test('the number of waiting logins is bounded, and a member that stops refuses them', () => {
  const { calls, send } = start();
  const logins = times(5000, () => send('ann'));
  calls.close();
  expect(outcomes(logins.slice(2))).toEqual(new Set(['ERR_STOPPED', TOO_MANY]));
});

test('a user who logs in without end loses its oldest tokens, and no other user does', () => {
  const tokens = new SimpleTokens(1000, { now: () => 0 }, { randomBytes: Buffer.alloc });
  const [ann, bob] = ['ann', 'bob'].map((username) => ({ username, revision: 1, digest: null }));
  const ofBob = tokens.assign(bob!, 'b', 1);
  const ofAnn = times(100_001, (i) => tokens.assign(ann!, 'a', i + 2));
  const logins = [ofBob, ofAnn[0]!, ofAnn[1]!].map((token) => tokens.verify(token));
  expect(logins).toEqual([bob, expect.stringContaining('unknown'), ann]);
});
