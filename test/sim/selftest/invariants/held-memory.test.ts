import { expect, test } from 'vitest';
import { heldMemory } from '../../../../src/sim/selftest/invariants/held-memory.js';
import { memoryScenario } from '../../../../src/sim/selftest/scenarios/memory.js';
import { extended } from '../../../support/vitest/tiers.js';

const MB = 1_000_000;

class Base {
  readonly #kept: unknown;

  constructor(kept: unknown) {
    this.#kept = kept;
  }

  get isEmpty(): boolean {
    return this.#kept === null;
  }
}

class Holder extends Base {}
class SimDisk extends Base {}

const megabytes = (...roots: object[]): number => Math.round(heldMemory(roots).bytes / MB);

test('the walk finds buffers behind private fields and collections, and names their holder', () => {
  const holder = new Holder(new Map([['key', new Set([[{ bytes: Buffer.alloc(3 * MB) }]])]]));
  expect(megabytes(holder)).toBe(3);
  expect(heldMemory([holder]).largest).toMatch(/^300\d{4} in Holder/);
});

test('the walk counts the whole buffer behind a small view, and a shared buffer once', () => {
  const whole = Buffer.alloc(2 * MB);
  expect(megabytes(new Holder(whole.subarray(0, 1)), new Holder(whole.subarray(1, 2)))).toBe(2);
});

test('the walk leaves out what the simulated machine holds', () => {
  expect(megabytes(new Holder(new SimDisk(Buffer.alloc(MB))))).toBe(0);
});

test('a member stays within its memory budget in the scenario', extended, () => {
  expect(memoryScenario(1)).toBeNull();
});

// With this seed, the leader reads a large entry from its WAL for a follower again and again while its own disk hangs.
test('a leader whose disk hangs does not keep the entries that it has sent', extended, () => {
  expect(memoryScenario(253021)).toBeNull();
});
