// @module-tag extended
/** Members in two workers of node:cluster, as under pm2. Node shares the ports of workers unless they ask for their own. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { afterAll, describe, expect, test } from 'vitest';
import { copyMutated } from '../../../src/sim/selftest/mutants/build-copy.js';
import { freePorts } from '../../support/network/ports.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';

const dir = mkdtempSync(join(tmpdir(), 'keel-node-cluster-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

/** Starts a member with the same URL in two workers, one after the other. @returns how each start has ended */
async function startTwice(root: string, option: string): Promise<string> {
  const [port] = await freePorts(1);
  const cwd = mkdtempSync(join(dir, 'run-'));
  writeFileSync(
    join(cwd, 'app.mjs'),
    `import cluster from 'node:cluster';
    import { once } from 'node:events';
    if (cluster.isWorker) {
      const { nullLogger, startMember } = await import('${pathToFileURL(join(root, 'dist', 'index.js'))}');
      const urls = { listenClientUrls: [], listenPeerUrls: [], ${option}: ['http://127.0.0.1:${port}'] };
      const started = startMember({ config: { dataDir: 'data-' + cluster.worker.id }, ...urls, logger: nullLogger });
      process.send(await started.then(() => 'listens', (err) => err.name));
    } else {
      for (const _ of [1, 2]) console.log(...(await once(cluster.fork(), 'message')).slice(0, 1));
      await Promise.all(Object.values(cluster.workers).map((worker) => (worker.process.kill('SIGKILL'), once(worker, 'exit'))));
    }`,
  );
  return (await promisify(execFile)(process.execPath, ['app.mjs'], { cwd, timeout: 60_000 })).stdout;
}

describe.each([
  ['listenClientUrls', 'store/gateway/transport/client-port.js'],
  ['listenPeerUrls', 'base/env/real-net.js'],
])('two workers of node:cluster with the same %s', (option, file) => {
  test('do not share the port: the second member is refused', async () => {
    expect(await startTwice(REPO_ROOT, option)).toBe('listens\nListenError\n');
  });

  test('both listen if the known bug of a shared port is put back', async () => {
    const copy = mkdtempSync(join(dir, 'mutant-'));
    copyMutated(copy, [{ file, from: 'exclusive: true', to: 'exclusive: false' }]);
    expect(await startTwice(copy, option)).toBe('listens\nlistens\n');
  });
});
