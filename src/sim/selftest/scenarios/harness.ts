import type { Rng } from '../../../base/util/rng.js';
import type { Completion, Member } from '../../../store/server/index.js';
import { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import type { Response } from '../../history/index.js';
import type { Copy } from '../faults/copies.js';
import { copyFiles, filesBelow, writeFiles } from '../faults/copies.js';
import { send } from '../workload/requests.js';

export interface HarnessShape {
  /** `grown` begins with one member and adds two, as kubeadm does. */
  readonly members: 'one' | 'three' | 'grown';
  readonly hasWalDir: boolean;
}

export class HarnessFailure extends Error {}

export function mustRefuse(failure: Error | null, command: string): void {
  if (failure?.message.includes(command)) return;
  throw new HarnessFailure(`the member must refuse and name "${command}", but ${failure?.message ?? 'it serves'}`);
}

/** Without a file at member/snap/db that is too short for a database, etcd would start here, and start scripts would see no data. */
export function mustKeepEtcdOut({ name, disk, config }: SimNode): void {
  const size = disk.size(`${config.dataDir}/member/snap/db`);
  if (size <= 0 || size >= 4096) throw new HarnessFailure(`etcd would start on the directory of ${name}`);
}

const WAL_DIR = '/log-disk/wal';
const WITHIN_MS = 30_000;

/** Every third value goes to a value file. */
const valueFor = (key: string): string => key.padEnd(Number(key.slice(1)) % 3 === 0 ? 600 : 60, '.');

/** A cluster without other faults, whose data directories an operator copies, replaces and moves. */
export class DataDirHarness {
  readonly cluster: SimCluster;
  readonly rng: Rng;
  /** Keys that every member must have. */
  acked: string[] = [];
  readonly #shape: HarnessShape;
  #keys = 0;

  constructor(shape: HarnessShape, rng: Rng) {
    this.#shape = shape;
    this.rng = rng;
    // A short log cannot rebuild a store, and a whole one is replayed through the time when the cluster had one member.
    const log = rng.chance(1, 2) ? { snapshotCount: 10, snapshotCatchUpEntries: 5, maxWals: 3 } : {};
    this.cluster = new SimCluster({
      seed: rng.u32(),
      size: shape.members === 'three' ? 3 : 1,
      config: { ...log, strictReconfigCheck: false, walDir: shape.hasWalDir ? WAL_DIR : '' },
      tuning: { walSegmentBytes: 4096, largeRowBytes: 500, flushIntervalMs: 5, maxAppendBytes: rng.pick([1, 1 << 20]) },
      store: { writeBufferBytes: 1 << 20 },
    });
  }

  get nodes(): SimNode[] {
    return this.cluster.nodes;
  }

  /** Starts the members, adds those of a grown cluster, and writes some keys. */
  begin(): void {
    this.serveAll();
    for (const name of this.#shape.members === 'grown' ? ['m2', 'm3'] : []) {
      this.write(2);
      const request = { peerUrls: [`http://${name}:2380`], isLearner: false };
      this.ask(this.leader(), (member, done) => member.memberAdd(request, { deadline: 0 }, done));
      const others = this.nodes.map((node) => ({ name: node.name, peerUrls: node.config.advertisePeerUrls }));
      this.cluster.addNode(name, others);
      this.serveAll();
    }
    this.write(this.rng.between(5, 60));
    this.cluster.run(300);
  }

  leader(): SimNode {
    this.until('a member leads', () => this.cluster.leader()?.ready === true);
    return this.cluster.leader()!;
  }

  nextPut() {
    const key = `k${this.#keys++}`;
    return { kind: 'put', key, value: valueFor(key), lease: '0', prev: false } as const;
  }

  write(count: number): void {
    for (let i = 0; i < count; i++) {
      const op = this.nextPut();
      this.ask<Response>(this.leader(), (member, done) => send(member, op, done));
      this.acked.push(op.key);
    }
  }

  /** Starts a member. @returns the error with which it has stopped; null if it serves */
  tryStart(node: SimNode): Error | null {
    node.start();
    this.until(`${node.name} serves or stops`, () => node.ready || !node.up);
    return node.failure;
  }

  /** Starts members until all serve, a few times if need be, as their supervisors would. */
  serveAll(nodes = this.nodes): void {
    for (let left = 3; !nodes.every((node) => node.ready); left--) {
      const stopped = nodes.find((node) => node.failure !== null);
      if (left === 0) throw new HarnessFailure(`${stopped?.name} does not start: ${stopped?.failure?.message}`);
      for (const node of nodes) node.start();
      this.until('all serve', () => nodes.every((node) => node.ready) || nodes.some((node) => !node.up));
    }
  }

  /** Checks that these members serve, and have every acknowledged key with its value. */
  mustHaveAll(nodes = this.nodes): void {
    this.serveAll(nodes);
    const all = { kind: 'range', key: 'k', rangeEnd: 'l', revision: 0, serializable: false } as const;
    for (const node of nodes) {
      mustKeepEtcdOut(node);
      const answer = this.ask<Response>(node, (member, done) => send(member, all, done));
      const values = new Map(answer.kind === 'range' ? answer.kvs.map(({ key, value }) => [key, value]) : []);
      const lost = this.acked.filter((key) => values.get(key) !== valueFor(key));
      if (lost.length > 0) throw new HarnessFailure(`${node.name} has lost acknowledged keys: ${lost.join(' ')}`);
    }
  }

  ask<T>(node: SimNode, what: (member: Member, done: Completion<T>) => void): T {
    const got: (T | Error)[] = [];
    node.enter((member) => what(member, { ok: (value) => got.push(value), fail: (err) => got.push(err) }));
    this.until(`${node.name} answers`, () => got.length > 0);
    if (got[0] instanceof Error) throw new HarnessFailure(`${node.name} answers: ${got[0].message}`);
    return got[0] as T;
  }

  until(what: string, isDone: () => boolean): void {
    if (!isDone()) this.cluster.run(WITHIN_MS, isDone);
    if (!isDone()) throw new HarnessFailure(`not within ${WITHIN_MS} ms: ${what}`);
  }

  /** Lists a member's files in the order of their names, with the mark last wherever the log is. */
  files(node: SimNode): string[] {
    const dirs = [node.config.dataDir, WAL_DIR].filter((dir) => node.disk.isDirectory(dir));
    const files = dirs.flatMap((dir) => filesBelow(node, dir));
    return files.sort((a, b) => Number(a.endsWith('.synced')) - Number(b.endsWith('.synced')));
  }

  readonly copy = copyFiles;

  /** Stops a member, and replaces all its files. */
  putBack(node: SimNode, files: Copy): void {
    node.crash('process');
    for (const dir of [node.config.dataDir, WAL_DIR]) node.disk.removeTree(dir);
    this.putOver(node, files);
  }

  /** Stops a member, and writes these files into its directory. Its other files stay. */
  putOver(node: SimNode, files: Copy): void {
    node.crash('process');
    writeFiles(node, files);
  }
}
