/** The tests of keel-edits.test.ts, on a real etcd through `keel ui`. */
import { describe } from 'vitest';
import { needs } from '../support/vitest/tiers.js';
import { editCases } from './edit-cases.js';
import { EditWorld } from './edit-world.js';
import { prefixCases } from './prefix-cases.js';

for (const release of ['etcd', 'etcd-3.7'] as const) {
  describe(`the page of keel ui on ${release}`, needs('chromium', release), () => {
    const world = new EditWorld(release);
    editCases(world);
    prefixCases(world);
  });
}
