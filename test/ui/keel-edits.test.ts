/** The page's guards and its tools for a prefix, on Keel. etcd-edits.long.test.ts runs the same tests on etcd. */
import { describe } from 'vitest';
import { needs } from '../support/vitest/tiers.js';
import { editCases } from './edit-cases.js';
import { EditWorld } from './edit-world.js';
import { prefixCases } from './prefix-cases.js';

describe("the store's page on Keel", needs('chromium'), () => {
  const world = new EditWorld('keel');
  editCases(world);
  prefixCases(world);
});
