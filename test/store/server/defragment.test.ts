// @module-tag extended
import { expect, test } from 'vitest';
import { DiskHarness } from '../../sim/support/disk-harness.js';

test('a defragmentation waits for a snapshot that is being installed', () => {
  let asked = 0;
  let answered = 0;
  for (let seed = 1; seed <= 2; seed++) {
    const harness = new DiskHarness({ seed });
    harness.start();
    const node = harness.follower();
    node.crash('process');
    harness.load(2000);
    node.start();
    harness.until(20_000, 'it is open', () => node.member !== null);
    const member = node.member as NonNullable<typeof node.member>;
    const { installer } = member.inside;
    const install = installer.install.bind(installer);
    installer.install = (ready, done) => {
      install(ready, done);
      // At every step of it.
      for (let ms = 0; ms < 20; ms++) {
        harness.cluster.engine.schedule(ms * 100, () => {
          if (node.member !== member) return;
          asked++;
          node.enter((m) => m.defragment({ ok: () => answered++, fail: () => answered++ }));
        });
      }
    };
    harness.load(2000);
    harness.settle();
    expect(harness.failures.map(({ err }) => err.message)).toEqual([]);
  }
  expect(asked).toBeGreaterThan(10);
  expect(answered).toBe(asked);
});
