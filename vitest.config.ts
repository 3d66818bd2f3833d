import { availableParallelism } from 'node:os';
import { dirname, join, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { PATIENCE_MS } from './test/support/time/until.js';
import { leftOutFiles } from './test/support/vitest/file-tiers.js';
import { SlowFirst } from './test/support/vitest/slow-first.js';

// scripts/test.mjs sets these variables; test/README.md describes the tiers.
const all = process.env.KEEL_TEST_ALL === '1';
const tier = process.env.KEEL_TEST_TIER;

const root = dirname(fileURLToPath(import.meta.url));
const sources = join(root, 'src') + sep;
const pages = join(sources, 'ui') + sep;

/**
 * scripts/test.mjs has built dist/ of exactly these sources, and tests what is shipped: it loads in half the time.
 * A bare `npx vitest` takes the sources themselves.
 */
const shipped = {
  name: 'keel:shipped',
  enforce: 'pre' as const,
  resolveId(id: string, importer: string | undefined): string | null {
    if (importer === undefined || !id.startsWith('.')) return null;
    const path = resolve(dirname(importer), id);
    // The pages are shipped as bundles, which have no modules to load.
    if (!path.startsWith(sources) || path.startsWith(pages)) return null;
    return join(root, 'dist', path.slice(sources.length));
  },
};

const isShipped = process.env.KEEL_TEST_SHIPPED === '1';

/** The slow tests often wait for timers and other programs, so they get one more process than there are cores. */
const extraWorkers = all || tier === 'extended' ? 1 : 0;

export default defineConfig({
  // Vite's default leaves out .cts.
  oxc: { include: /\.([cm]?ts|tsx)$/ },
  plugins: isShipped ? [shipped] : [],
  test: {
    include: ['test/**/*.test.ts'],
    exclude: all ? [] : leftOutFiles(tier),
    tags: [{ name: 'extended', description: 'Slow, or uses an outside program: not in `npm test`.' }],
    setupFiles: ['test/support/vitest/setup.ts'],
    environment: 'node',
    pool: 'forks',
    runner: './test/support/vitest/runner.ts',
    // Files share a process for each core, one behind the other: a quarter of the time went into loading the same modules again.
    isolate: false,
    maxWorkers: Math.max(2, availableParallelism()) + extraWorkers,
    ...(tier !== 'quick' && { sequence: { sequencer: SlowFirst } }),
    // No core is free for the garbage collector's threads, and most objects of a test die young.
    execArgv: ['--single-threaded-gc', '--min-semi-space-size=32'],
    // Several times what any of them takes on a machine that has time for them.
    testTimeout: 240_000,
    hookTimeout: 240_000,
    teardownTimeout: 10_000,
    // What is polled for may come late where the machine stood still for a moment; Vitest waits for a second.
    expect: { poll: { timeout: PATIENCE_MS } },
    server: { deps: { external: [/\/dist\//] } },
  },
});
