/** The ways in which the manual brings a cluster back, each with its default flags, on a cluster of one member. */
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { runKeelctl } from '../../programs/ctl.js';
import { runKeelutl } from '../../programs/utl.js';
import type { Cluster } from '../cluster.js';
import { ctlFlags } from './etcdctl.js';

/** Saves the member's state, lets `meanwhile` write, and brings the member back without those writes. */
type Recovery = (cluster: Cluster, meanwhile: () => Promise<unknown>) => Promise<void>;

async function saveSnapshot(cluster: Cluster): Promise<string> {
  const file = join(cluster.dir, 'saved.db');
  const { code, err } = await runKeelctl({ args: [...ctlFlags(cluster), 'snapshot', 'save', file] });
  expect(code, err).toBe(0);
  return file;
}

/** Stops the member for the time of the copy, so that all its files are of one moment. */
function copyAside({ first, dir }: Cluster): string {
  const copy = join(dir, 'copy');
  first.process.pause();
  cpSync(first.dataDir, copy, { recursive: true });
  first.process.resume();
  return copy;
}

async function loseData({ first }: Cluster): Promise<void> {
  await first.process.kill9();
  rmSync(first.dataDir, { recursive: true });
}

const force = (cluster: Cluster) => cluster.startAs(cluster.first.name, 'keel', { flags: ['--force-new-cluster'] });

export const RECOVERIES = {
  'keelutl snapshot restore': async (cluster, meanwhile) => {
    const file = await saveSnapshot(cluster);
    await meanwhile();
    await loseData(cluster);
    const { code, err } = await runKeelutl(['snapshot', 'restore', file, ...cluster.first.identity]);
    expect(code, err).toBe(0);
    await cluster.restart(cluster.first.name);
  },
  '--restore-from': async (cluster, meanwhile) => {
    const file = await saveSnapshot(cluster);
    await meanwhile();
    await loseData(cluster);
    await cluster.startAs(cluster.first.name, 'keel', { flags: ['--auto-rejoin', `--restore-from=file://${file}`] });
  },
  '--force-new-cluster on older data': async (cluster, meanwhile) => {
    const copy = copyAside(cluster);
    await meanwhile();
    await loseData(cluster);
    cpSync(copy, cluster.first.dataDir, { recursive: true });
    await force(cluster);
  },
  'an accepted loss of synced writes': async (cluster, meanwhile) => {
    const copy = copyAside(cluster);
    await meanwhile();
    const { name, dataDir, process } = cluster.first;
    await process.kill9();
    rmSync(join(dataDir, 'member/keel'), { recursive: true });
    cpSync(join(copy, 'member/keel'), join(dataDir, 'member/keel'), { recursive: true });
    for (const segment of readdirSync(join(copy, 'member/wal')).filter((file) => file.endsWith('.wal')))
      writeFileSync(join(dataDir, 'member/wal', segment), readFileSync(join(copy, 'member/wal', segment)));
    const refused = cluster.spawnAs(name, 'keel');
    await refused.exited();
    expect(refused.log()).toContain('start once with --force-new-cluster');
    await force(cluster);
  },
} satisfies Record<string, Recovery>;
