/** Program of the keeper (keeper.ts). */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ignoreUserSignals } from '../base/util/runtime/user-signals.js';
import { ClientLinks } from './client-links.js';
import type { KeeperApi, KeeperReply, KeeperRequest } from './keeper-api.js';
import { KeptCluster } from './kept-cluster.js';
import { KeptProcess } from './kept-process.js';

ignoreUserSignals();

const dir = mkdtempSync(join(tmpdir(), 'keel-testing-'));
const cluster = new KeptCluster(dir);
const links = new ClientLinks();

const api: KeeperApi = {
  startCluster: (size, flags) => cluster.start(size, flags),
  leader: () => cluster.leader(),
  kill: (name) => cluster.process(name).kill(),
  restart: (name) => cluster.restart(name),
  pause: (name) => cluster.faults.pause(name),
  resume: (name) => cluster.resume(name),
  pid: async (name) => cluster.process(name).pid,
  log: async (name) => cluster.process(name).log,
  openLink: () => links.open(cluster.endpoints),
  setLink: async (link, isCut) => links.set(link, isCut),
  cut: (name, peer, options) => cluster.faults.cut(name, peer ?? undefined, options),
  slow: (name, options) => cluster.faults.slow(name, options),
  heal: () => cluster.heal(),
  startKube: async (flags) => (await import('./kept-kube.js')).startKeptKube(dir, flags),
};

process.on('message', ({ id, method, args }: KeeperRequest) => {
  const reply = (message: KeeperReply) => process.send?.(message, () => {});
  (api[method] as (...args: readonly unknown[]) => Promise<unknown>)(...args).then(
    (result) => reply({ id, result }),
    (err: Error) => reply({ id, error: err.message }),
  );
});

async function cleanUp(): Promise<void> {
  await KeptProcess.killAll();
  // Windows releases the files of a killed process a moment later.
  rmSync(dir, { recursive: true, force: true, maxRetries: 10 });
  process.exit(0);
}

for (const event of ['disconnect', 'SIGTERM', 'SIGINT', 'SIGHUP']) process.on(event, () => void cleanUp());
if (!process.connected) void cleanUp();
