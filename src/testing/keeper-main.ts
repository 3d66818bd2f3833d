/** Program of the keeper (keeper.ts). */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ignoreUserSignals } from '../base/util/runtime/user-signals.js';
import { MemberProcess } from '../cluster/member-process.js';
import { ClientLinks } from './client-links.js';
import type { KeeperApi, KeeperReply, KeeperRequest } from './keeper-api.js';
import { KeptCluster } from './kept-cluster.js';
import { KEEL } from './kept-process.js';

ignoreUserSignals();

const dir = mkdtempSync(join(tmpdir(), 'keel-testing-'));
const cluster = new KeptCluster(dir, (change) => process.send?.(change, () => {}));
const { members } = cluster;
const kube = new MemberProcess('keel kube', [...KEEL, 'kube']);
const links = new ClientLinks();

const api: KeeperApi = {
  startCluster: (size, flags) => cluster.start(size, flags),
  leader: () => cluster.leader(),
  kill: (name) => cluster.kill(name),
  restart: (name) => cluster.restart(name),
  pause: (name) => cluster.pause(name),
  resume: (name) => cluster.resume(name),
  log: async (name) => cluster.log(name),
  openLink: () => links.open(cluster.endpoints),
  setLink: async (link, isCut) => links.set(link, isCut),
  cut: (name, peer, options) => members.faults.cut(name, peer ?? undefined, options),
  slow: (name, options) => members.faults.slow(name, options),
  heal: () => cluster.heal(),
  startKube: async (flags) => (await import('./kept-kube.js')).startKeptKube(kube, dir, flags),
};

process.on('message', ({ id, method, args }: KeeperRequest) => {
  const reply = (message: KeeperReply) => process.send?.(message, () => {});
  (api[method] as (...args: readonly unknown[]) => Promise<unknown>)(...args).then(
    (result) => reply({ id, result }),
    (err: Error) => reply({ id, error: err.message }),
  );
});

async function cleanUp(): Promise<void> {
  await Promise.all([members.killAll(), kube.kill()]);
  // Windows releases the files of a killed process a moment later.
  rmSync(dir, { recursive: true, force: true, maxRetries: 10 });
  process.exit(0);
}

for (const event of ['disconnect', 'SIGTERM', 'SIGINT', 'SIGHUP']) process.on(event, () => void cleanUp());
if (!process.connected) void cleanUp();
