// @module-tag extended
import { describe } from 'vitest';
import { watchTest } from './watch-suite.js';

describe('watchers lose no event under faults', () => watchTest({ kills: 2, revisionsMissed: 250, kept: 40 }));
