// @module-tag extended
import { describe } from 'vitest';
import { killTest } from './kill-suite.js';

describe('a long run in which members are killed and paused while clients write', () => {
  killTest({ seconds: 60, lossyDisk: false, pauses: true });
  killTest({ seconds: 60, lossyDisk: true, pauses: true });
});
