// @module-tag extended
import { describe } from 'vitest';
import { TESTS_ALL } from '../support/slow.js';
import { killTest } from './kill-suite.js';

const seconds = TESTS_ALL ? 60 : 25;

describe('a long run in which members are killed and paused while clients write', () => {
  killTest({ seconds, lossyDisk: false, pauses: true });
  killTest({ seconds, lossyDisk: true, pauses: true });
});
