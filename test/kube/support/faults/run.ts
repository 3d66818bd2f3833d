/** One run: replicas of an operator, each behind a proxy of its own, go through the steps of a scenario. */
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { ApiClient, ConfigMap } from '../../../../src/kube/kit/index.js';
import { CONFIG_MAPS, NAMESPACES, orNull } from '../../../../src/kube/kit/index.js';
import { until } from '../../../support/time/until.js';
import { FaultyProxy } from './proxy.js';
import { isPoisoned, Replica, versionsOf } from './replica.js';
import type { Scenario, Step, Write } from './scenario.js';

const APPLY = { fieldManager: 'faults', force: true };

/** The server as a run sees it. Other runs use it at the same time. */
export interface SharedServer {
  readonly port: number;
  readonly client: ApiClient;
  restart(): Promise<void>;
  isRestarting(): boolean;
  /** Resolves when no restart is going on. */
  whenUp(): Promise<void>;
}

export class Run {
  /** Number of times that a replica began to lead. */
  terms = 0;
  /** Number of steps in which an informer was behind, and said so. */
  staleSteps = 0;
  readonly #server: SharedServer;
  readonly #namespace = `run-${randomUUID()}`;
  readonly #dir = mkdtempSync(join(tmpdir(), 'keel-kube-run-'));
  readonly #replicas: Replica[] = [];
  /** Replicas that were replaced, and may still be stopping. */
  readonly #replaced: Replica[] = [];
  #overlap: string | undefined;

  constructor(server: SharedServer) {
    this.#server = server;
  }

  /** @throws Error that names the broken promise, with the replicas' last log lines */
  async play({ replicas, steps }: Scenario): Promise<void> {
    try {
      await this.#start(replicas);
      for (const step of steps) await this.#step(step);
      await this.#settle();
      if (this.#overlap !== undefined) throw new Error(`two replicas lead at once: ${this.#overlap}`);
    } catch (err) {
      const logs = this.#replicas.map(({ lines }, i) => `replica ${i}: ${JSON.stringify(lines.slice(-4))}`);
      throw new Error([(err as Error).message, ...logs].join('\n'));
    } finally {
      await Promise.all([...this.#replicas, ...this.#replaced].map((replica) => replica.stop()));
      for (const { options } of this.#replicas) options.proxy.close();
      rmSync(this.#dir, { recursive: true, force: true });
    }
  }

  async #start(plans: Scenario['replicas']): Promise<void> {
    const namespace = this.#namespace;
    const object = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } };
    await this.#insist((client) => client.resource(NAMESPACES).patch('', namespace, 'apply', object, APPLY));
    for (const [i, plan] of plans.entries()) {
      const proxy = new FaultyProxy(this.#server.port);
      const url = await proxy.listen();
      const tokenFile = join(this.#dir, `token-${i}`);
      const onLead = () => this.#onLead();
      this.#replicas.push(new Replica({ plan, proxy, url, tokenFile, namespace, identity: randomUUID(), onLead }));
    }
    await this.#settle();
  }

  #onLead(): void {
    this.terms++;
    const working = [...this.#replicas, ...this.#replaced].filter(({ isWorking }) => isWorking);
    if (working.length > 1) this.#overlap ??= JSON.stringify(working.map(({ options }) => options.plan));
  }

  async #step({ fault, victim, writes, lingerMs }: Step): Promise<void> {
    const leader = this.#replicas.findIndex(({ isWorking }) => isWorking);
    const index = victim === 'leader' ? Math.max(leader, 0) : victim;
    await this.#inject(fault, index);
    for (const write of writes) await this.#write(write);
    const { informer, lines, options } = this.#replicas[index]!;
    const truth = versionsOf(await this.#list());
    const isCurrent = () => isDeepStrictEqual(versionsOf(informer.list()), truth);
    const saysStale = () => informer.stale && JSON.stringify(lines).includes('the informer is stale');
    await this.#until(
      () => isCurrent() || saysStale(),
      `an informer under ${fault} to catch up or say that it is stale`,
    );
    if (!isCurrent()) this.staleSteps++;
    await sleep(lingerMs);
    options.proxy.setMode('forward');
  }

  async #inject(fault: Step['fault'], index: number): Promise<void> {
    const replica = this.#replicas[index]!;
    const { proxy, tokenFile } = replica.options;
    switch (fault) {
      case 'silent-connections':
        return proxy.silenceOpenConnections();
      case 'black-hole':
        proxy.setMode('swallow');
        return proxy.silenceOpenConnections();
      case 'late-answers':
        return proxy.setMode('late');
      case 'reset':
        return proxy.resetOpenConnections();
      case 'throttle':
        proxy.setMode('throttle');
        return proxy.resetOpenConnections();
      case 'expire':
        proxy.forgetHistory();
        return proxy.silenceOpenConnections();
      case 'rotate-token':
        proxy.token = randomUUID();
        writeFileSync(tokenFile, proxy.token);
        return proxy.resetOpenConnections();
      case 'restart-server':
        return this.#server.restart();
      case 'restart-replica':
        this.#replaced.push(replica);
        this.#replicas[index] = new Replica({ ...replica.options, identity: randomUUID() });
        return void replica.stop();
      case 'failing-leader':
        return replica.failWork();
    }
  }

  async #write({ name, verb }: Write): Promise<void> {
    const namespace = this.#namespace;
    if (verb === 'delete' || verb === 'replace') {
      await this.#insist((client) => orNull(client.resource(CONFIG_MAPS).delete(namespace, name)));
    }
    if (verb === 'delete') return;
    const data = { [verb]: randomUUID() };
    const map = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data };
    await this.#insist((client) => client.resource(CONFIG_MAPS).patch(namespace, name, 'apply', map, APPLY));
  }

  /** Without faults, every view of every replica comes to equal the server's, and a replica leads. */
  async #settle(): Promise<void> {
    const maps = await this.#list();
    const all = versionsOf(maps);
    const healthy = versionsOf(maps.filter((map) => !isPoisoned(map)));
    const expected = { objects: all, told: all, synced: all, index: healthy, isListed: true, isStale: false };
    for (const { informer, told, synced } of this.#replicas) {
      const view = () => ({
        objects: versionsOf(informer.list()),
        told,
        synced,
        index: versionsOf(informer.byIndex('health', 'healthy')),
        isListed: informer.synced,
        isStale: informer.stale,
      });
      const difference = () => `an informer to converge: ${JSON.stringify({ expected, seen: view() })}`;
      await this.#until(() => isDeepStrictEqual(view(), expected), difference);
    }
    await this.#until(() => this.#replicas.some(({ isWorking }) => isWorking), 'a replica to lead');
  }

  async #list(): Promise<ConfigMap[]> {
    return (await this.#insist((client) => client.resource(CONFIG_MAPS).list(this.#namespace))).items;
  }

  /** Repeats a call on the server itself, which another run may be restarting. */
  async #insist<T>(call: (client: ApiClient) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      await this.#server.whenUp();
      try {
        return await call(this.#server.client);
      } catch (err) {
        if (attempt === 5) throw err;
      }
    }
  }

  /** Waits for a condition. The patience begins anew after a restart of the server. */
  async #until(condition: () => boolean, what: string | (() => string)): Promise<void> {
    const look = () => (condition() && 'met') || (this.#server.isRestarting() && 'down');
    while ((await until(look, what)) === 'down') await this.#server.whenUp();
  }
}
