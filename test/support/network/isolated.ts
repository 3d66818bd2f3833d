import { execFile } from 'node:child_process';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { TestOptions } from 'vitest';
import { describe, expect, test } from 'vitest';
import { REPO_ROOT } from '../programs/binaries.js';
import { skipFor } from '../vitest/tiers.js';
import { LOOPBACK_ONLY, noNamespace } from './loopback-only.js';

/** Whether this process can reach nothing but loopback. */
export function isIsolated(): boolean {
  const addresses = Object.values(networkInterfaces()).flat();
  return process.env.KEEL_TEST_ISOLATED === '1' && addresses.every((address) => address?.internal);
}

/**
 * Defines tests that run in a network namespace with loopback alone, for code that has default addresses such as Amazon's.
 * From outside they are one test, which starts Vitest on this file again. A file has one such group, and no other tests.
 * @param file `import.meta.url` of the test file
 */
export function describeIsolated(file: string, title: string, options: TestOptions, define: () => void): void {
  if (isIsolated()) {
    describe(title, options, define);
    return;
  }
  test(title, { timeout: 900_000, ...options, ...skipFor(noNamespace()) }, async () => {
    const vitest = [process.execPath, join(REPO_ROOT, 'node_modules/vitest/vitest.mjs'), 'run', fileURLToPath(file)];
    const inherited = Object.entries(process.env).filter(([name]) => !/^(VITEST|AWS_)/.test(name));
    const env = { ...Object.fromEntries(inherited), KEEL_TEST_ISOLATED: '1', NO_COLOR: '1' };
    const [program, ...args] = [...LOOPBACK_ONLY, ...vitest];
    const { error, output } = await new Promise<{ error: Error | null; output: string }>((resolve) => {
      execFile(program!, args, { cwd: REPO_ROOT, env, maxBuffer: 64 * 1024 * 1024 }, (error, stdout, stderr) =>
        resolve({ error, output: stdout + stderr }),
      );
    });
    if (error) throw new Error(output);
    expect(output).toMatch(/Tests +\d+ passed \(/);
  });
}
