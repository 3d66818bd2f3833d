import { effect, signal } from '@preact/signals';
import { needsLogin } from '../api/call.js';
import type { Sample } from './spans.js';
import { withSample } from './spans.js';
import { isVisible } from './while-visible.js';

/** What the polls of the last minutes found, oldest first. */
export const samples = signal<readonly Sample[]>([]);

/** No event tells that the machine slept. Polls are never this far apart otherwise. */
const GAP_MS = 5000;

let interruptedAt = 0;
effect(() => {
  if (!isVisible.value || needsLogin.value) interruptedAt = Date.now();
});

/** Whether the page has stopped polling since `time`, which is the time of the last sample or call. */
export function hasGapSince(time: number): boolean {
  return interruptedAt >= time || Date.now() - time > GAP_MS;
}

export function record(members: Sample['members'], revision: Sample['revision']): void {
  const afterGap = hasGapSince(samples.value.at(-1)?.at ?? 0);
  samples.value = withSample(samples.value, { at: Date.now(), afterGap, members, revision });
}
