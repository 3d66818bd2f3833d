import { readFileSync } from 'node:fs';
import { FLUSH_MS } from '../src/tools/bench/method/rest.js';
import type { Target } from '../src/tools/bench/options.js';
import { RawClient } from '../test/support/clients/raw-client.js';
import type { Request } from '../test/support/load/drive.js';
import { newCall, withConnections } from '../test/support/load/drive.js';
import { GRANT, grantMessage, TXN, txnPutsMessage } from '../test/support/load/requests.js';
import { Cluster } from '../test/support/servers/cluster.js';
import { sleep } from '../test/support/servers/member-process.js';
import { Authority } from '../test/support/tls/certificates.js';
import type { Conditions } from './conditions.js';
import { clusterOptions } from './conditions.js';
import type { Metrics } from './metrics.js';
import { amountOf } from './metrics.js';
import type { BenchOptions, Side } from './options.js';
import { sidesOf } from './options.js';
import type { ProcessMemory } from './proc.js';
import { cpuMicros, generatorMicros, processMemory, residentBytes } from './proc.js';
import type { Round, Stage } from './stage.js';

export interface Setup extends Conditions {
  readonly prepare?: (system: System) => Promise<unknown>;
}

/** Rounds on three members of each store that is compared. */
export function storeStage(options: BenchOptions, rounds: Round<System>[], setup: Setup = {}): Stage<System> {
  const sides = sidesOf(options);
  return {
    labels: sides.map(({ label }) => label),
    rounds,
    start: (label) => startSide(sides.find((side) => side.label === label)!, options, setup),
    prepare: async (system) => setup.prepare?.(system),
  };
}

async function startSide(side: Side, options: BenchOptions, setup: Setup): Promise<System> {
  const ca = setup.hasTls ? Authority.make() : undefined;
  const cluster = await Cluster.create(clusterOptions(side, options, setup, ca));
  const system = new System(side.label, cluster, setup, ca);
  try {
    for (const member of cluster.members) member.process.start();
    await system.settle();
  } catch (err) {
    await system.dispose();
    throw err;
  }
  return system;
}

/** A three-member cluster under measurement. */
export class System {
  readonly label: string;
  readonly cluster: Cluster;
  readonly setup: Setup;
  leaderPort = 0;
  leaderName = '';
  followerPorts: number[] = [];
  version = '';
  readonly #ca: Authority | undefined;

  constructor(label: string, cluster: Cluster, setup: Setup, ca: Authority | undefined) {
    this.label = label;
    this.cluster = cluster;
    this.setup = setup;
    this.#ca = ca;
  }

  /** Waits until the members agree, and finds the leader. */
  async settle(): Promise<void> {
    await this.cluster.converged(60_000).catch((err) => {
      throw new Error(`${err.message}\n${this.cluster.members.map((m) => m.process.log().slice(-500)).join('\n')}`);
    });
    const leader = this.cluster.member(await this.cluster.leader());
    this.leaderPort = leader.clientPort;
    this.leaderName = leader.name;
    this.followerPorts = this.cluster.members.filter((m) => m !== leader).map((m) => m.clientPort);
    const status = await this.cluster.client(leader.name).status(5000);
    if (status.ok) this.version = status.value.version;
  }

  async moveLeader(name: string): Promise<void> {
    if (name === this.leaderName) return;
    const status = await this.cluster.client(name).status(10_000);
    if (!status.ok) throw new Error(`${name} of ${this.label} does not answer: ${status.error.message}`);
    await this.call('Maintenance/MoveLeader', 'MoveLeader', { targetID: status.value.memberId });
    await this.settle();
  }

  get flushMs(): number {
    return FLUSH_MS[this.cluster.kind];
  }

  /** The members as the works of `keel bench` reach them, the leader first. */
  target(): Target {
    const leader = this.cluster.member(this.leaderName);
    const members = [leader, ...this.cluster.members.filter((member) => member !== leader)];
    if (!this.#ca) return { endpoints: members.map(({ endpoint }) => `http://${endpoint}`) };
    const { caFile, dir } = this.#ca;
    const tls = {
      ca: readFileSync(caFile),
      cert: readFileSync(`${dir}/both.pem`),
      key: readFileSync(`${dir}/both.key`),
    };
    return { endpoints: members.map(({ tlsEndpoint }) => `https://${tlsEndpoint}`), tls };
  }

  /** Flags with which etcd's programs reach the leader. */
  toolFlags(): string[] {
    const { endpoint, tlsEndpoint } = this.cluster.member(this.leaderName);
    if (!this.#ca) return [`--endpoints=${endpoint}`];
    const { caFile, dir } = this.#ca;
    return [
      `--endpoints=https://${tlsEndpoint}`,
      `--cacert=${caFile}`,
      `--cert=${dir}/both.pem`,
      `--key=${dir}/both.key`,
    ];
  }

  get leaderPid(): number {
    return this.cluster.member(this.leaderName).process.pid!;
  }

  get pids(): number[] {
    return this.cluster.members.map((m) => {
      if (m.process.pid === undefined)
        throw new Error(`${m.name} of ${this.label} is gone: ${m.process.log().slice(-1000)}`);
      return m.process.pid;
    });
  }

  /** CPU time of all members so far, microseconds. */
  cpu(): number {
    return this.pids.reduce((sum, pid) => sum + cpuMicros(pid), 0);
  }

  /** Starts counting CPU time. @returns a function that tells the load generator's share of it since then */
  countGenerator(): () => number {
    const [members, generator] = [this.cpu(), generatorMicros()];
    return () => {
      const own = generatorMicros() - generator;
      return own / (own + this.cpu() - members || 1);
    };
  }

  /** Measures the CPU time of one piece of work, by default that of all members. */
  async cpuOf(work: () => Promise<unknown>, micros = () => this.cpu()): Promise<Metrics> {
    const [before, began] = [micros(), performance.now()];
    await work();
    return amountOf((micros() - before) / 1000, 'ms', `took ${Math.round(performance.now() - began)} ms`);
  }

  resident(): number[] {
    return this.pids.map(residentBytes);
  }

  memory(): ProcessMemory[] {
    return this.pids.map(processMemory);
  }

  /** Milliseconds from `began` until a member answers a linearizable read. */
  async healthy(endpoint: string, began: number): Promise<number> {
    for (;;) {
      const client = new RawClient(endpoint);
      try {
        const op = { kind: 'range', key: 'health', rangeEnd: '', revision: 0, serializable: false } as const;
        const result = await client.run(op, 1000);
        if (result.ok) return performance.now() - began;
      } finally {
        client.close();
      }
      if (performance.now() - began > 120_000) throw new Error(`${this.label}: ${endpoint} is not healthy`);
      await sleep(10);
    }
  }

  /** Compacts all but the last `kept` revisions. */
  async compact(kept = 0): Promise<void> {
    await this.call('KV/Compact', 'Compaction', { revision: (await this.revision()) - kept, physical: false });
  }

  /** Calls the leader. @param type name of the messages, without Request and Response */
  async call(method: string, type: string, request: Record<string, unknown>): Promise<Record<string, unknown>> {
    const leader = this.cluster.client(this.leaderName);
    for (const until = Date.now() + 10_000; ; await sleep(200)) {
      const answer = await leader.call(method, `${type}Request`, `${type}Response`, request, 30_000);
      if (answer.ok) return answer.value as Record<string, unknown>;
      // etcd takes no new member until its peers have been connected for 5 s.
      if (!answer.error.message.includes('unhealthy cluster') || Date.now() > until)
        throw new Error(`${method}: ${answer.error.message}`);
    }
  }

  /** Puts small keys with a lease, a hundred in a transaction. */
  async putLeased(keys: number, lease: number): Promise<void> {
    const value = Buffer.alloc(16, 'x');
    const puts = (n: number) =>
      Array.from({ length: 100 }, (_, i) => [Buffer.from(`leased/${n}/${i}`), value] as const);
    await this.#all(
      Array.from({ length: keys / 100 }, (_, n) => ({ path: TXN, message: txnPutsMessage(puts(n), lease) })),
    );
  }

  #leases = 0;

  async grantLeases(count: number, ttlSeconds: number): Promise<number[]> {
    const ids = Array.from({ length: count }, () => 1_000_000 + this.#leases++);
    await this.#all(ids.map((id) => ({ path: GRANT, message: grantMessage(id, ttlSeconds) })));
    return ids;
  }

  /** Each of these once, some at a time. */
  async #all(requests: Request[]): Promise<void> {
    let issued = 0;
    let done = 0;
    let failed = 0;
    await withConnections({ host: '127.0.0.1', port: this.leaderPort, connections: 4 }, async (all, fail) => {
      const issue = (at: number): void => {
        const request = requests[issued++];
        if (request) all[at]!.call(request.path, request.message, newCall());
      };
      for (const [at, connection] of all.entries()) {
        connection.onEnd = (call) => {
          done++;
          if (call.failed) failed++;
          issue(at);
        };
        for (let i = 0; i < 50; i++) issue(at);
      }
      while (done < requests.length) await Promise.race([sleep(2), fail]);
    });
    if (failed > 0) throw new Error(`${this.label} refused ${failed} of ${requests.length} requests`);
  }

  /** The store's revision, from the leader. */
  async revision(): Promise<number> {
    const leader = this.cluster.members.find((m) => m.clientPort === this.leaderPort)!;
    const status = await this.cluster.client(leader.name).status(10_000);
    if (!status.ok) throw new Error(`${this.label} does not answer: ${status.error.message}`);
    return status.value.revision;
  }

  async dispose(): Promise<void> {
    await this.cluster.dispose();
    this.#ca?.remove();
  }
}
