import { expect, test } from 'vitest';
import { EncodedEvents } from '../../../../src/kube/apiserver/http/encoded-events.js';
import type { StoreEvent } from '../../../../src/kube/apiserver/registry/index.js';

function event(name: string, type: StoreEvent['type'] = 'ADDED'): StoreEvent {
  return { type, object: { apiVersion: 'v1', kind: 'X', metadata: { name } }, resourceVersion: '1' };
}

test('an event is encoded once per format, and again for another format, type or second', () => {
  const encoded = new EncodedEvents();
  let times = 0;
  const encode = () => {
    times++;
    return '{}';
  };
  const one = event('a');
  const line = encoded.line(one, 'o', 0, encode);
  expect(line.toString()).toBe('{"type":"ADDED","object":{}}\n');
  for (let i = 0; i < 200; i++) expect(encoded.line(one, 'o', 999, encode)).toBe(line);
  expect(times).toBe(1);
  encoded.line(one, 'table', 0, encode);
  encoded.line({ ...one, type: 'MODIFIED' }, 'o', 0, encode);
  encoded.line(one, 'o', 1000, encode);
  expect(times).toBe(4);
});

test('an encoded event that is unused for a whole generation is evicted', () => {
  const encoded = new EncodedEvents(10);
  let times = 0;
  const ask = (one: StoreEvent) =>
    encoded.line(one, 'o', 0, () => {
      times++;
      return '{}';
    });
  const kept = event('kept');
  const dropped = event('dropped');
  ask(kept);
  ask(dropped);
  for (let i = 0; i < 30; i++) {
    ask(event(`n${i}`));
    ask(kept);
  }
  times = 0;
  ask(kept);
  expect(times).toBe(0);
  ask(dropped);
  expect(times).toBe(1);
});

test('large encoded events are evicted sooner', () => {
  const encoded = new EncodedEvents(512, 1000);
  const large = () => JSON.stringify('x'.repeat(600));
  const first = event('first');
  const line = encoded.line(first, 'o', 0, large);
  expect(encoded.line(first, 'o', 0, large)).toBe(line);
  for (let i = 0; i < 4; i++) encoded.line(event(`n${i}`), 'o', 0, large);
  expect(encoded.line(first, 'o', 0, large)).not.toBe(line);
});
