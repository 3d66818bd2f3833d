/** The type check of this file is part of the test: the project has `exactOptionalPropertyTypes`. */
import { expect, expectTypeOf, test } from 'vitest';
import type * as keel from '../../../src/client/index.js';
import { KeelClient } from '../../../src/client/index.js';
import { VirtualTime } from '../../support/time/virtual-time.js';
import { FakeNetwork } from '../fake.js';

/** The names of the optional fields that refuse `undefined`. */
type Refusing<T> = T extends object
  ? {
      [K in keyof T]-?: undefined extends T[K] ? (Record<K, undefined> extends Pick<T, K> ? never : K) : never;
    }[keyof T]
  : never;

/** The types of all arguments of all methods. */
type Arguments<T> = T extends object
  ? { [K in keyof T]: T[K] extends (...args: infer A) => unknown ? OnlyKnown<A[number]> : never }[keyof T]
  : never;
type OnlyKnown<T> = unknown extends T ? never : Exclude<T, readonly unknown[]>;

test('every option of the client may be undefined, and a certificate may be text', () => {
  type Services = KeelClient['kv' | 'lease' | 'auth' | 'cluster' | 'maintenance'];
  type Classes = KeelClient | Services | keel.Values<string> | keel.Transaction<string> | keel.Mutex | keel.Election;
  type Others = keel.KeelClientOptions | keel.TlsOptions | keel.SessionOptions | keel.GrpcDialerOptions;
  expectTypeOf<Refusing<Arguments<{ call(key: string, options?: { a?: 1 }): void }>>>().toEqualTypeOf<'a'>();
  expectTypeOf<Refusing<Arguments<Classes | typeof keel.Op> | Others>>().toEqualTypeOf<never>();
  expectTypeOf<{ endpoints: string; tls: Record<'ca' | 'cert' | 'key', string> }>().toExtend<keel.KeelClientOptions>();
});

test('a renewal requires a leader if that option is undefined', () => {
  const env = new VirtualTime().env();
  const dialer = new FakeNetwork(env);
  void new KeelClient({ endpoints: 'a', env, dialer }).lease.keepAliveOnce(1n, { requireLeader: undefined });
  expect(dialer.calls[0]?.options.metadata).toEqual({ hasleader: 'true' });
});
