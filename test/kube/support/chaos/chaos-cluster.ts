import { join } from 'node:path';
import type { ApiClientOptions } from '../../../../src/kube/kit/index.js';
import { fromKubeconfig } from '../../../../src/kube/kit/index.js';
import { freePorts } from '../../../support/network/ports.js';
import { Cluster } from '../../../support/servers/cluster.js';
import { MemberProcess } from '../../../support/servers/member-process.js';

export interface ChaosClusterOptions {
  /** Members of the store. */
  readonly members: number;
  /** Nodes of each `keel kube` with controllers. */
  readonly replicas: readonly number[];
  /** Node counts of the processes without controllers: killing one of them takes down only nodes. */
  readonly workers: readonly number[];
  readonly baseDir?: string;
}

/** Short times, so that a chaos of minutes sees many leaders and many lost nodes. */
const TIMES = [
  '--leader-elect-lease-duration=4s',
  '--leader-elect-renew-deadline=3s',
  '--leader-elect-retry-period=500ms',
  '--node-monitor-grace-period=5s',
  '--node-status-update-frequency=1s',
];
const READY_MS = 60_000;

/** A cluster of processes: the store's members, and several `keel kube` on them that share `pki/`. */
export class ChaosCluster {
  readonly store: Cluster;
  readonly kubes: readonly MemberProcess[];

  private constructor(store: Cluster, kubes: readonly MemberProcess[]) {
    this.store = store;
    this.kubes = kubes;
  }

  /** All serve when it resolves. On failure nothing is left running. */
  static async start({ members, replicas, workers, baseDir }: ChaosClusterOptions): Promise<ChaosCluster> {
    const store = await Cluster.start({ kind: 'keel', size: members, ...(baseDir === undefined ? {} : { baseDir }) });
    const counts = [...replicas, ...workers];
    const ports = await freePorts(counts.length);
    const kubes = counts.map((nodes, i) => {
      const name = `kube${i + 1}`;
      return new MemberProcess({
        kind: 'keel',
        name,
        command: 'kube',
        ready: 'keel: export KUBECONFIG',
        logFile: join(store.dir, 'logs', `${name}.log`),
        flags: [
          `--data-dir=${join(store.dir, 'kube')}`,
          `--kubeconfig=${join(store.dir, `${name}.kubeconfig`)}`,
          `--etcd-servers=${store.endpoints.map((one) => `http://${one}`).join(',')}`,
          `--secure-port=${ports[i]}`,
          `--nodes=${nodes}`,
          `--node-name=${name}`,
          `--controllers=${i < replicas.length ? '*' : ''}`,
          '--log-level=info',
          ...TIMES,
        ],
      });
    });
    const cluster = new ChaosCluster(store, kubes);
    try {
      // The first one makes the keys that all share.
      for (const one of [kubes.slice(0, 1), kubes.slice(1)]) {
        for (const kube of one) kube.start();
        await Promise.all(one.map((kube) => kube.ready(READY_MS)));
      }
    } catch (err) {
      await cluster.stop({ keep: true });
      throw err;
    }
    return cluster;
  }

  get dir(): string {
    return this.store.dir;
  }

  /** Members first. */
  get processes(): readonly MemberProcess[] {
    return [...this.store.members.map((member) => member.process), ...this.kubes];
  }

  /** How an administrator reaches each server. */
  clients(): ApiClientOptions[] {
    return this.kubes.map(({ spec }) => fromKubeconfig(join(this.dir, `${spec.name}.kubeconfig`)));
  }

  /** Undoes all faults, so that every process runs and serves. */
  async heal(): Promise<void> {
    for (const one of this.processes) {
      if (one.paused) one.resume();
      if (!one.running) one.start();
    }
    await Promise.all(this.processes.map((one) => one.ready(READY_MS)));
  }

  async stop({ keep }: { keep: boolean }): Promise<void> {
    await Promise.all(this.kubes.map((kube) => kube.kill9()));
    await this.store.dispose({ keep });
  }
}
