import { expect, test } from 'vitest';
import { ContainerProbes } from '../../../src/kube/node/pod/container-probes.js';
import { HandClock } from '../support/hand-clock.js';

/** Returns the seconds at which the liveness probe starts in the first minute. Every probe passes. */
async function livenessTimes(probes: object, probeMs: number): Promise<number[]> {
  const clock = new HandClock();
  const times: number[] = [];
  const probe = async (kind: string) => {
    if (kind === 'liveness') times.push(clock.elapsed() / 1000);
    await new Promise<void>((resolve) => clock.setTimeout(resolve, probeMs));
    return { ok: true, message: '' };
  };
  const listener = { onStarted() {}, onReady() {}, onUnhealthy() {}, onFailure() {} };
  new ContainerProbes(clock, { name: 'c', resources: {}, ...probes }, probe, listener).start();
  await clock.pass(59_000);
  return times;
}

test('initialDelaySeconds counts from the start of the container, also after a startup probe', async () => {
  const livenessProbe = { initialDelaySeconds: 30, periodSeconds: 60 };
  expect(await livenessTimes({ startupProbe: { initialDelaySeconds: 20 }, livenessProbe }, 0)).toEqual([30]);
  expect(await livenessTimes({ startupProbe: { initialDelaySeconds: 40 }, livenessProbe }, 0)).toEqual([40]);
});

test('a slow probe keeps its period, and never overlaps the next one', async () => {
  const livenessProbe = { periodSeconds: 20 };
  expect(await livenessTimes({ livenessProbe }, 5000)).toEqual([0, 20, 40]);
  expect(await livenessTimes({ livenessProbe }, 25_000)).toEqual([0, 25, 50]);
});
