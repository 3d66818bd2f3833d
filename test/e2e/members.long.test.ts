import { describe } from 'vitest';
import { membersTest } from './members-suite.js';

describe('a long run of membership changes', () => {
  membersTest({ rounds: 4, snapshotCount: 200, timeoutMs: 240_000 });
});
