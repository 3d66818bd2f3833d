import { describe } from 'vitest';
import { watchTest } from './watch-suite.js';

describe('watchers lose no event in a long run with faults', () =>
  watchTest({ kills: 12, revisionsMissed: 800, kept: 300 }));
