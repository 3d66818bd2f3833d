import { afterEach, expect, test, vi } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import { startTestMember } from '../../src/testing/index.js';

afterEach(() => void vi.useRealTimers());

test('under fake timers a client notices a killed member, reconnects, and leaves no fake timer', async () => {
  vi.useFakeTimers({ now: 0 });
  const member = await startTestMember();
  const client = new KeelClient({ endpoints: member.endpoints, requestTimeoutMs: 60_000 });
  try {
    const put = client.put('a', '1');
    vi.advanceTimersByTime(3_600_000);
    await put;
    await member.kill();
    await expect(client.get('a', { timeoutMs: 200 })).rejects.toThrow();
    await member.restart();
    expect((await client.get('a')).count).toBe(1);
    expect(vi.getTimerCount()).toBe(0);
  } finally {
    await client.close();
    await member.stop();
  }
});
