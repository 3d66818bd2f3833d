import { expect, test } from 'vitest';
import { CacheEvent, EventRing } from '../../../../src/kube/apiserver/registry/event-ring.js';

const at = { namespace: 'default', name: 'a' };
const event = (revision: number, bytes: number): CacheEvent => new CacheEvent(at, revision, null, null, bytes);

test('the event ring keeps a burst of large events until it settles, and tracks the oldest watchable revision', () => {
  const ring = new EventRing({ minEvents: 3, maxEvents: 10, maxBytes: 100 });
  for (let revision = 1; revision <= 5; revision++) ring.push(event(revision, 60));
  expect([ring.first, ring.end, ring.oldest]).toEqual([2, 5, 2]);
  ring.settle();
  expect([ring.first, ring.end, ring.oldest]).toEqual([4, 5, 4]);
  expect(ring.at(ring.after(4)).revision).toBe(5);
  ring.settle();
  expect(ring.end - ring.first).toBe(1);
});
