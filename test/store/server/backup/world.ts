/** A simulated cluster with a backup, for stories that take minutes or days of virtual time. */
import { expect } from 'vitest';
import type { LogFields, Logger } from '../../../../src/base/util/interfaces/log.js';
import type { ObjectStore } from '../../../../src/base/util/interfaces/object-store.js';
import { Rng } from '../../../../src/base/util/rng.js';
import { encodePutRequest, makePutRequest } from '../../../../src/base/wire/index.js';
import type { ClusterOptions } from '../../../../src/sim/env/cluster.js';
import { SimCluster } from '../../../../src/sim/env/cluster.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { Trouble } from '../../../../src/sim/env/objects.js';
import type { Exported } from '../../../../src/sim/selftest/invariants/backup/backup-export.js';
import { exported, runTool } from '../../../../src/sim/selftest/invariants/backup/backup-export.js';
import type { Catalog, Target } from '../../../../src/store/server/backup/index.js';
import { readCatalogs, runTask } from '../../../../src/store/server/backup/index.js';
import type { BackupMetrics } from '../../../../src/store/server/metrics.js';

export class World {
  readonly cluster: SimCluster;
  /** Warnings of all members, with their fields. */
  readonly warnings: string[] = [];

  constructor(options: Partial<ClusterOptions> = {}) {
    const warn = (msg: string, fields?: LogFields) => void this.warnings.push(`${msg} ${fields?.reason ?? ''}`);
    const logger: Logger = { debug() {}, info() {}, warn, error: warn, with: () => logger, enabled: () => false };
    const config = { backupUrl: 'file:///backup', ...options.config };
    this.cluster = new SimCluster({ seed: 1, logger, ...options, config });
  }

  start(nodes: readonly SimNode[] = this.cluster.nodes): this {
    for (const node of nodes) node.start();
    this.until(() => nodes.every((node) => node.ready) && this.cluster.leader() !== null);
    return this;
  }

  get leader(): SimNode {
    this.until(() => this.cluster.leader() !== null);
    return this.cluster.leader() as SimNode;
  }

  until(isDone: () => boolean, limitMs = 60_000): void {
    for (let ms = 0; !isDone() && ms < limitMs; ms += 10) this.cluster.run(10);
    expect(isDone(), `not within ${limitMs} ms: ${isDone}`).toBe(true);
  }

  /** @returns the revision, at the moment of the response */
  put(key: string, value = 'v'): number {
    const req = { ...makePutRequest(), key, value: Buffer.from(value) };
    let revision = 0;
    const done = { ok: (result: { revision: number }) => void (revision = result.revision), fail: expect.fail };
    this.leader.enter((member) => member.put(req, encodePutRequest(req), { deadline: 0 }, done as never));
    this.cluster.run(1000, () => revision > 0);
    expect(revision).toBeGreaterThan(0);
    return revision;
  }

  trouble(kind: Trouble | null, machine = '*'): void {
    if (kind === null) this.cluster.objects.troubles.clear();
    else this.cluster.objects.troubles.set(machine, { kind, percent: 100 });
  }

  /** Reads the destination at once, whatever its trouble. */
  catalogs(): Catalog[] {
    const all = [...this.cluster.objects.objects].map(([name, { length }]) => ({ name, size: length, modifiedAt: 0 }));
    all.sort((a, b) => (a.name < b.name ? -1 : 1));
    const list: ObjectStore['list'] = (prefix, done, page) =>
      done(null, all.filter(({ name }) => name.startsWith(prefix) && name > page!.after).slice(0, page!.limit));
    let catalogs: Catalog[] | null = null;
    runTask(readCatalogs({ list } as ObjectStore), (_, found) => (catalogs = found));
    return catalogs!;
  }

  /** Names of the destination's objects that end like this. */
  names(ending: string): string[] {
    return [...this.cluster.objects.objects.keys()].filter((name) => name.endsWith(ending)).sort();
  }

  /** Changes one bit of an object, and keeps its size. */
  flip(name: string): void {
    const bytes = Buffer.from(this.cluster.objects.objects.get(name)!);
    bytes[bytes.length >> 1]! ^= 1;
    this.store(name, bytes);
  }

  /** Writes an object as another program would. */
  store(name: string, bytes: Buffer): void {
    const { engine, objects } = this.cluster;
    let isStored = false;
    objects.troubles.set('other', { kind: 'fails', percent: 0 });
    const store = objects.open({ machine: 'other', isAlive: () => true }, (us, fn) => engine.schedule(us, fn));
    store.put(name, bytes, () => (isStored = true));
    this.until(() => isStored);
  }

  /** First and last revision of each range of the newest history. */
  ranges(catalog = this.catalogs().at(-1)): number[][] {
    return catalog?.ranges.map(({ from, to }) => [from.revision, to.revision]) ?? [];
  }

  /** The leader's metrics. */
  metrics(): BackupMetrics {
    return this.leader.member!.metrics().backup!;
  }

  /** The lag that each running member reports. */
  lags(): number[] {
    return this.cluster.members().map((member) => member.metrics().backup!.lagSeconds);
  }

  has(revision: number): boolean {
    return (this.ranges().at(-1)?.[1] ?? 0) >= revision;
  }

  export(target: Target, catalog = this.catalogs().at(-1)!): Exported {
    return runTool(this.cluster, new Rng(1), (store, env) => exported(store, env, catalog, target));
  }

  keys(target: Target, catalog?: Catalog): string[] {
    return this.export(target, catalog).kvs.map(({ key }) => key);
  }

  /** Unix time by a clock that is right. */
  get wall(): number {
    return 1_700_000_000_000 + Math.floor(this.cluster.engine.now / 1000);
  }
}
