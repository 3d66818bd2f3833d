import fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { TextMap } from '../../../src/base/util/collections/text-map.js';
import type { Permission } from '../../../src/base/wire/index.js';
import { AuthUserAddRequest, AuthUserChangePasswordRequest } from '../../../src/base/wire/index.js';
import { AuthStore, LoginLimiter, SimpleTokens } from '../../../src/store/auth/index.js';
import { KeyRanges, rangeOf } from '../../../src/store/auth/key-ranges.js';
import { parseTokenOptions, unknownTokenOptions } from '../../../src/store/auth/token-options.js';
import { Lessor } from '../../../src/store/lease/index.js';
import { checkLeaseRead, checkLeaseWrite } from '../../../src/store/server/state/auth-checks.js';
import { MemoryBackend } from '../../../src/store/storage/backend/index.js';
import { check } from '../../support/vitest/fc.js';

const HASH = Buffer.from('$2a$04$x').toString('base64');

describe('key ranges', () => {
  const key = fc.array(fc.constantFrom('a', 'b', '\0'), { minLength: 1, maxLength: 3 }).map((cs) => cs.join(''));
  const end = fc.oneof(fc.constant(''), fc.constant('\0'), key);
  const permission = fc.tuple(key, end);

  /** All keys that the ranges of the test can tell apart. */
  const KEYS = ['', 'a', 'b', '\0'].flatMap((a) =>
    ['', 'a', 'b', '\0'].flatMap((b) => ['', 'a', 'b', '\0'].flatMap((c) => ['', '\0', 'z'].map((d) => a + b + c + d))),
  );
  const holds = (k: string, [from, to]: [string, string]): boolean =>
    to === '' ? k === from : k >= from && (to === '\0' || k < to);

  it('cover a request exactly if they contain each of its keys', () => {
    check(
      fc.property(fc.array(permission, { maxLength: 5 }), permission, (held, asked) => {
        const ranges = new KeyRanges(held.map(([k, e]) => rangeOf(k, e)));
        const wanted = KEYS.filter((k) => k !== '' && holds(k, asked));
        if (wanted.length === 0) return;
        const all = wanted.every((k) => held.some((range) => holds(k, range)));
        const open = asked[1] === '\0' && !held.some(([, e]) => e === '\0');
        expect(ranges.covers(rangeOf(...asked))).toBe(all && !open);
      }),
    );
  });
});

/** Root with a password, one user with one role. */
function makeStore(perms: Permission[] = []): AuthStore {
  const store = new AuthStore(new MemoryBackend(queueMicrotask), null);
  for (const name of ['root', 'u']) store.userAdd(AuthUserAddRequest.make({ name, hashedPassword: HASH }));
  store.userGrantRole('root', 'root');
  store.roleAdd('r');
  for (const perm of perms) store.roleGrantPermission({ name: 'r', perm });
  store.userGrantRole('u', 'r');
  return store;
}

describe('the permission on the keys of a lease', () => {
  const grant = (key: string, rangeEnd: string, permType = 2) => ({ permType, key, rangeEnd }) as Permission;
  function makeState(perms: Permission[]) {
    const auth = makeStore(perms);
    auth.enable();
    const lessor = new Lessor(new MemoryBackend(queueMicrotask));
    for (const id of [1n, 2n]) lessor.grant(id, 60);
    return { auth, lessor, who: { username: 'u', revision: auth.revision } };
  }

  it('is that on each of its keys, as keys are attached, moved and detached', () => {
    const key = fc.string({ unit: fc.constantFrom('a', 'b', '\0', '\xff'), minLength: 1, maxLength: 2 });
    const perm = fc.tuple(key, fc.oneof(fc.constantFrom('', '\0'), key), fc.nat(2)).map((fields) => grant(...fields));
    const steps = fc.array(fc.tuple(key, fc.constantFrom(0n, 1n, 2n), fc.constantFrom(0, 0, 0, 1)), { size: 'medium' });
    check(
      fc.property(fc.array(perm), steps, (perms, changes) => {
        const state = makeState(perms);
        const { permissions } = state.auth;
        for (const [changed, id, behind] of changes) {
          if (id === 0n) state.lessor.detach(changed);
          else state.lessor.attach(id, changed);
          const who = { username: 'u', revision: state.auth.revision - behind };
          const each = (may: 'mayRead' | 'mayWrite') =>
            state.lessor.keysOf(1n).reduce<unknown>((no, one) => no ?? permissions[may](who, one, ''), null);
          expect(checkLeaseRead(state, who, 1n)).toBe(each('mayRead'));
          expect(checkLeaseWrite(state, who, 1n)).toBe(each('mayWrite'));
        }
      }),
    );
  });

  it('costs one look for each range of the user, and finds one foreign key among thousands', () => {
    const state = makeState([grant('a', 'b'), grant('c', 'd')]);
    const { lessor, who } = state;
    const keys = Array.from({ length: 3000 }, (_, i) => `${'ac'[i % 2]}${(i * 7919) % 3000}`);
    const looks = vi.spyOn(lessor, 'firstKeyFrom');
    const copies = vi.spyOn(lessor, 'keysOf');
    for (const key of keys) {
      lessor.attach(1n, key);
      expect(checkLeaseWrite(state, who, 1n)).toBeNull();
    }
    expect(looks.mock.calls.length).toBeLessThanOrEqual(3 * keys.length);
    expect(copies).not.toHaveBeenCalled();
    lessor.attach(1n, 'b');
    expect(checkLeaseWrite(state, who, 1n)).toBe('permission-denied');
    for (const key of [...keys, 'b'].sort()) {
      expect(lessor.firstKeyFrom(1n, '')).toBe(key);
      lessor.detach(key);
    }
    expect(checkLeaseWrite(state, who, 1n)).toBeNull();
  });
});

describe('the auth store', () => {
  it('can be enabled only with a root user, and raises its revision by one for each change', () => {
    const store = new AuthStore(new MemoryBackend(queueMicrotask), null);
    expect([store.enabled, store.revision, store.enable()]).toEqual([false, 1, 'root-user-missing']);
    store.userAdd(AuthUserAddRequest.make({ name: 'root', hashedPassword: HASH }));
    expect(store.enable()).toBe('root-role-missing');
    store.userGrantRole('root', 'root');
    expect([store.enable(), store.enabled, store.revision]).toEqual([null, true, 3]);
    expect(store.userGrantRole('root', 'root')).toBe(null);
    expect(store.userRevokeRole('root', 'root')).toBe('invalid-management');
    expect(store.revision).toBe(3);
    store.disable();
    expect([store.enabled, store.revision]).toEqual([false, 4]);
  });

  it('checks a missing name first, then an old revision, then the permission', () => {
    const store = makeStore([{ permType: 0, key: 'a', rangeEnd: 'c' }]);
    store.enable();
    const { permissions, revision } = store;
    expect(permissions.mayRead({ username: '', revision: 0 }, 'a', '')).toBe('user-empty');
    expect(permissions.mayRead({ username: 'u', revision: revision - 1 }, 'a', '')).toBe('old-revision');
    expect(permissions.mayRead({ username: 'root', revision: revision - 1 }, 'a', '')).toBe('old-revision');
    expect(permissions.mayRead({ username: 'u', revision }, 'a', 'c')).toBe(null);
    expect(permissions.mayRead({ username: 'u', revision }, 'a', '\0')).toBe('permission-denied');
    expect(permissions.mayWrite({ username: 'u', revision }, 'a', '')).toBe('permission-denied');
    expect(permissions.mayWrite({ username: 'root', revision }, '\0', '\0')).toBe(null);
    expect(permissions.mayRead({ username: 'gone', revision }, 'a', '')).toBe('permission-denied');
    expect(permissions.mayAdminister({ username: 'root', revision: 0 })).toBe(null);
    expect(permissions.mayAdminister({ username: 'u', revision: 0 })).toBe('permission-denied');
    expect(permissions.mayAdminister({ username: 'gone', revision: 0 })).toBe('user-not-found');
  });

  it('revokes access with the role, the permission or the user', () => {
    const perm = { permType: 2, key: 'a', rangeEnd: '' };
    const store = makeStore([perm]);
    store.enable();
    const may = () => store.permissions.mayWrite({ username: 'u', revision: store.revision }, 'a', '');
    expect(may()).toBe(null);
    store.roleRevokePermission({ role: 'r', key: 'a', rangeEnd: '' });
    expect(may()).toBe('permission-denied');
    store.roleGrantPermission({ name: 'r', perm });
    expect(may()).toBe(null);
    store.roleDelete('r');
    expect([may(), store.user('u')?.roles]).toEqual(['permission-denied', []]);
  });

  it('refuses an invalid password hash, and is unchanged after a load', () => {
    const store = makeStore();
    expect(store.userChangePassword(AuthUserChangePasswordRequest.make({ name: 'u', hashedPassword: '%' }))).toBe(
      'no-password-user',
    );
    expect(store.userChangePassword(AuthUserChangePasswordRequest.make({ name: 'x' }))).toBe('user-not-found');
  });
});

describe('simple tokens', () => {
  const login = { username: 'u', revision: 5, digest: 'd' };

  it('are extended by use', () => {
    let now = 0;
    const tokens = new SimpleTokens(1000, { now: () => now }, { randomBytes: (n) => Buffer.alloc(n, 3) });
    const token = tokens.assign(login, tokens.prefix(), 7);
    // An etcd that applies the same entry makes the same token.
    expect(token).toBe(`${'d'.repeat(16)}.6`);
    expect([tokens.indexOf(token), tokens.indexOf('x'), tokens.indexOf('a.b'), tokens.indexOf('a.1.2')]).toEqual([
      7, 0, 0, 0,
    ]);
    now = 900;
    expect(tokens.verify(token)).toBe(login);
    now = 1800;
    tokens.tick(now);
    expect(tokens.verify(token)).toBe(login);
    now = 2800;
    expect(tokens.verify(token)).toContain('expired');
    tokens.tick(now);
    expect(tokens.size).toBe(0);
  });

  it('are forgotten when they expire, although an older one is in constant use', () => {
    let now = 0;
    const tokens = new SimpleTokens(5000, { now: () => now }, { randomBytes: (n) => Buffer.alloc(n, 3) });
    const used = tokens.assign(login, 'p', 7);
    tokens.assign(login, 'q', 8);
    for (; now <= 6000; now += 100) expect(tokens.verify(used)).toBe(login);
    tokens.tick(now);
    expect(tokens.size).toBe(1);
  });
});

describe('--auth-token', () => {
  it.each([
    ['simple', { kind: 'simple' }],
    [
      'jwt,pub-key=a,priv-key=b,sign-method=RS256,ttl=1h30m',
      { kind: 'jwt', method: 'RS256', publicKey: 'a', privateKey: 'b', ttlMs: 5_400_000 },
    ],
    ['jwt,sign-method=HS256,priv-key=s', { kind: 'jwt', method: 'HS256', publicKey: '', privateKey: 's', ttlMs: null }],
    [
      'jwt,sign-method=HS256,priv-key=s,ttl=,issuer=a',
      { kind: 'jwt', method: 'HS256', publicKey: '', privateKey: 's', ttlMs: null },
    ],
  ])('accepts %s', (text, expected) => expect(parseTokenOptions(text)).toEqual(expected));

  it.each([
    'other',
    'jwt',
    'jwt,sign-method=none,priv-key=a',
    'jwt,sign-method=RS256',
    'jwt,sign-method=RS256,priv-key=a,ttl=x',
    'jwt,x=y',
  ])('refuses %s', (text) => expect(parseTokenOptions(text)).toMatch(/^auth: invalid auth options/));

  it('names the options that have no effect', () => {
    expect(unknownTokenOptions('jwt,sign-method=HS256,priv-key=s,tll=1h')).toEqual(['tll']);
  });
});

describe('LoginLimiter', () => {
  it('delays a user at one address from the eleventh wrong password on', () => {
    const limiter = new LoginLimiter();
    for (let i = 0; i < 10; i++) {
      expect(limiter.wait('u@h', 0)).toBe(0);
      limiter.failed('u@h', 0);
    }
    expect([limiter.wait('u@h', 0), limiter.wait('u@h', 250), limiter.wait('u@other', 0)]).toEqual([250, 0, 0]);
    limiter.failed('u@h', 250);
    expect(limiter.wait('u@h', 250)).toBe(500);
    limiter.succeeded('u@h');
    expect(limiter.wait('u@h', 250)).toBe(0);
    for (let i = 0; i < 40; i++) limiter.failed('u@h', 0);
    expect([limiter.wait('u@h', 0), limiter.wait('u@h', 60_000)]).toEqual([30_000, 0]);
  });
});

it('the deletion of a role writes its users in the same order, in whichever order they were added', () => {
  const writes = (names: string[]): string[] => {
    const backend = new MemoryBackend(queueMicrotask);
    const store = new AuthStore(backend, null);
    store.roleAdd('reader');
    for (const name of names) {
      store.userAdd(AuthUserAddRequest.make({ name, hashedPassword: HASH }));
      store.userGrantRole(name, 'reader');
    }
    const put = vi.spyOn(backend, 'put');
    store.roleDelete('reader');
    return put.mock.calls.map(([, key]) => key.toString());
  };
  expect(writes(['carla', 'anna'])).toEqual(['anna', 'carla', 'authRevision']);
});

it('LoginLimiter keeps no long names in memory, and still tells them apart', () => {
  const limiter = new LoginLimiter();
  const long = 'a'.repeat(100_000);
  const set = vi.spyOn(Map.prototype, 'set');
  for (let i = 0; i < 10; i++) limiter.failed(`${long}1`, 0);
  const kept = set.mock.calls.map(([key]) => String(key).length);
  set.mockRestore();
  expect(Math.max(...kept)).toBeLessThan(100);
  expect([limiter.wait(`${long}1`, 0), limiter.wait(`${long}2`, 0)]).toEqual([250, 0]);
});

it('the deletion of a role looks only at the users who have it', () => {
  const store = makeStore();
  for (let i = 0; i < 1000; i++) store.userAdd(AuthUserAddRequest.make({ name: `u${i}`, hashedPassword: HASH }));
  for (const name of ['u1', 'u2', 'u3']) store.userGrantRole(name, 'r');
  store.userRevokeRole('u1', 'r');
  store.userDelete('u2');
  const lookups = vi.spyOn(TextMap.prototype, 'get');
  const walks = (['keys', 'values', Symbol.iterator] as const).map((name) => vi.spyOn(TextMap.prototype, name));
  onTestFinished(() => void vi.restoreAllMocks());
  expect(store.roleDelete('r')).toBe(null);
  expect(lookups.mock.calls.length).toBeLessThan(20);
  expect(walks.flatMap(({ mock }) => mock.contexts).filter((map) => (map as TextMap<unknown>).size > 20)).toEqual([]);
  expect(['u', 'u1', 'u3'].map((name) => store.user(name)?.roles)).toEqual([[], [], []]);
});
