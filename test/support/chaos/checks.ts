/** Checks that several scenarios share. */
import assert from 'node:assert/strict';
import { etcdMinor } from '../programs/binaries.js';
import { clusterVersions } from '../servers/cluster/contents.js';
import { until } from '../time/until.js';
import type { Scene } from './scenario.js';

const etcdVersion = (): string => `3.${etcdMinor()}.0`;

/** Waits until a new cluster has agreed on the version of its etcds. */
export async function untilVersionOfEtcd({ cluster }: Scene): Promise<void> {
  const version = etcdVersion();
  await until(async () => (await clusterVersions(cluster)).join() === version, `the cluster has version ${version}`);
}

/** Checks that the cluster has not left the version of its etcds. */
export async function hasVersionOfEtcd({ cluster }: Scene): Promise<void> {
  const versions = (await clusterVersions(cluster)).join();
  assert(versions === etcdVersion(), `with the members ${cluster.names}, the cluster's version is ${versions}`);
}

/** Checks that no log has a line that no kill may cause. */
export function hasCleanLogs({ cluster }: Scene): void {
  for (const { name, process } of cluster.members) {
    const line = process
      .log()
      .match(
        /^.*(cannot go on|UnhandledPromiseRejection|unhandledRejection|assertion|panic:|data (inconsistency|corruption)).*$/im,
      )?.[0];
    if (line) throw new Error(`${name} logged: ${line}`);
  }
}
