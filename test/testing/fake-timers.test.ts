// @module-tag extended
import { AsyncLocalStorage } from 'node:async_hooks';
import { afterEach, expect, test, vi } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { NAMESPACES } from '../../src/kube/kit/index.js';
import { startTestKube, startTestMember } from '../../src/testing/index.js';

const inThisTest = new AsyncLocalStorage<true>();

afterEach(() => {
  inThisTest.disable();
  vi.restoreAllMocks();
  vi.useRealTimers();
});

/** Collects the stacks of this test's fake timers. Earlier test files share the process, and may still set timers of theirs. */
function watchFakeTimers(): string[] {
  const stacks: string[] = [];
  for (const name of ['setTimeout', 'setInterval', 'setImmediate'] as const) {
    const fake = globalThis[name] as (...args: unknown[]) => never;
    vi.spyOn(globalThis, name).mockImplementation((...args: unknown[]) => {
      if (inThisTest.getStore()) stacks.push(new Error(name).stack ?? name);
      return fake(...args);
    });
  }
  inThisTest.enterWith(true);
  return stacks;
}

test('under fake timers a client notices a killed member, reconnects, and sets no fake timer', async () => {
  vi.useFakeTimers({ now: 0 });
  const fakeTimers = watchFakeTimers();
  const member = await startTestMember();
  const client = new KeelClient({ endpoints: member.endpoints, requestTimeoutMs: 60_000 });
  try {
    const put = client.put('a', '1');
    // The fake timers that fire here belong to earlier test files, and so do the timers that they set.
    inThisTest.exit(() => vi.advanceTimersByTime(3_600_000));
    await put;
    await member.kill();
    await expect(client.get('a', { timeoutMs: 200 })).rejects.toThrow();
    await member.restart();
    expect((await client.get('a')).count).toBe(1);
    expect(fakeTimers).toEqual([]);
  } finally {
    await client.close();
    await member.stop();
  }
});

test('a certificate is judged by the real clock, whatever the fake one shows', async () => {
  vi.useFakeTimers({ now: 0, toFake: ['Date'] });
  await using kube = await startTestKube();
  expect((await kube.client.resource(NAMESPACES).get('', 'default')).status?.phase).toBe('Active');
});
