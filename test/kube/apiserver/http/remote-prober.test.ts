import { expect, onTestFinished, test, vi } from 'vitest';
import type { ProberOptions } from '../../../../src/kube/apiserver/http/remote-prober.js';
import { RemoteProber } from '../../../../src/kube/apiserver/http/remote-prober.js';

/** Starts a prober of one aggregated server, whose checks fail for the given time. @returns the results of the checks */
function checksOfServer(downMs: number): boolean[] {
  vi.useFakeTimers();
  const upAt = Date.now() + downMs;
  const results: boolean[] = [];
  const service = { namespace: 'default', name: 'late', port: 443 };
  const unchanging = { onChange: () => () => {}, start() {}, stop() {} };
  const prober = new RemoteProber({
    slices: unchanging,
    services: {
      services: unchanging,
      remotes: () => [{ name: 'v1.example.com', group: 'example.com', version: 'v1', service }],
      setAvailable: async (_remote: unknown, isAvailable: boolean) => void results.push(isAvailable),
    },
    addresses: { isSimulated: async () => Date.now() >= upAt || Promise.reject(new Error('ECONNREFUSED')) },
  } as unknown as ProberOptions);
  onTestFinished(() => {
    prober.stop();
    vi.useRealTimers();
  });
  prober.start();
  return results;
}

test('an aggregated server that starts a second late is available within two seconds', async () => {
  const results = checksOfServer(1000);
  await vi.advanceTimersByTimeAsync(2000);
  expect(results[0]).toBe(false);
  expect(results.at(-1)).toBe(true);
});

test.each([
  ['responds', 0],
  ['keeps failing', Infinity],
])('after its first minute, a server that %s is checked every 30 s', async (_, downMs) => {
  const results = checksOfServer(downMs);
  await vi.advanceTimersByTimeAsync(60_000);
  results.length = 0;
  await vi.advanceTimersByTimeAsync(300_000);
  expect(results).toHaveLength(10);
});
