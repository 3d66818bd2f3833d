/**
 * Vitest compares buffers element by element, which takes seconds for a megabyte. This is not part of setup.ts, which runs
 * again before each file.
 */
import { expect } from 'vitest';

expect.addEqualityTesters([(a, b) => (Buffer.isBuffer(a) && Buffer.isBuffer(b) ? a.equals(b) : undefined)]);
