/** Slow disks that stay slow, and clients that try whether a simulated cluster still serves. */
import type { SimNode } from '../../../src/sim/env/node.js';
import { REQUIRED_CALLS } from '../../../src/sim/selftest/invariants/duties.js';
import type { HandOverHarness } from '../../../src/sim/selftest/scenarios/hand-over/harness.js';

export const FOR_GOOD_MS = 3_600_000;
/** A write, a linearizable read and a renewal. */
const CALLS = REQUIRED_CALLS.slice(0, 3);

export function slowDisk(node: SimNode, syncMs: number): void {
  node.disk.configure({ syncUs: [1000 * syncMs, 1000 * syncMs] });
}

/** Each member in `at` has one client for each call. @returns the calls that have never succeeded */
export function unservedCalls({ cluster }: HandOverHarness, at: readonly SimNode[], forMs: number): string[] {
  const unserved = new Set<string>();
  const end = cluster.engine.now + 1000 * forMs;
  for (const node of at) {
    for (const call of CALLS) {
      const text = `${node.name} has not ${call.text}`;
      const again = (): void => {
        if (cluster.engine.now < end) cluster.engine.schedule(200_000, ask);
      };
      const ok = (): void => {
        unserved.delete(text);
        again();
      };
      const ask = (): void => void node.enter((member) => call.ask(member, { ok, fail: again }));
      unserved.add(text);
      ask();
    }
  }
  cluster.run(forMs);
  return [...unserved];
}
