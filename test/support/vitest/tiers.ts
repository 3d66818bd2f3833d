/** Options of `test` and `describe` that take tests out of `npm test`: see test/README.md. */
import type { TestOptions } from 'vitest';
import type { Program } from '../programs/binaries.js';
import { missingProgram } from '../programs/binaries.js';

declare module 'vitest' {
  interface TaskMeta {
    skipReason?: string;
    /** CI repeats only such a test after a timeout. */
    needsOutsideProgram?: boolean;
  }
}

/** For a slow test. It runs in `npm run test:extended`. */
export const extended: TestOptions = { tags: ['extended'] };

/** For a test that uses outside programs. It is an extended test, and is skipped where one of them is missing. */
export function needs(...programs: Program[]): TestOptions {
  if (programs.length === 0) return {};
  return { ...extended, meta: { needsOutsideProgram: true }, ...skipFor(programs.map(missingProgram).find(Boolean)) };
}

/** Skips if there is a reason, which is printed at the end of the run. */
export function skipFor(reason: string | false | undefined): TestOptions {
  return reason ? { skip: true, meta: { skipReason: reason } } : {};
}
