import type { Rpc } from '../../../src/base/wire/index.js';
import { Maintenance } from '../../../src/base/wire/index.js';
import { SimCluster } from '../../../src/sim/env/cluster.js';
import type { SimNode } from '../../../src/sim/env/node.js';
import type { StreamRoute, UnaryRoute } from '../../../src/store/rpc/index.js';
import { Router } from '../../../src/store/rpc/index.js';
import { FakeStream, FakeUnary } from '../../store/rpc/support/fake.js';
import { describeRequest } from './describe-request.js';
import type { Note } from './steps-layer.js';

export const ELECTION_MS = 1000;
export const LEASE_CHECK_MS = 100;
const WITHIN_MS = 30_000;

/** etcd's error texts, and the model's names for them. */
const REFUSALS: Readonly<Record<string, string>> = {
  'etcdserver: mvcc: required revision has been compacted': 'compacted',
  'etcdserver: mvcc: required revision is a future revision': 'future',
  'etcdserver: requested lease not found': 'lease-not-found',
  'etcdserver: lease already exists': 'lease-exists',
  'etcdserver: key not found': 'key-not-found',
  'etcdserver: duplicate key given in txn request': 'duplicate-key',
};

export interface ApiStream<Req, Res> {
  send(request: Partial<Req>): void;
  received(): Res[];
  /** Whether the process that serves the stream still runs. */
  isServed(): boolean;
}

/** A simulated cluster that gets one call at a time through its routers. Faults come between calls, so each call has one right answer. */
export class ApiCluster {
  readonly #cluster: SimCluster;
  readonly #routers = new Map<SimNode, Router>();
  readonly #note: Note | undefined;

  constructor(seed: number, size: number, note?: Note) {
    this.#note = note;
    this.#cluster = new SimCluster({
      seed,
      size,
      driftPpm: 0,
      net: { maxDelayUs: 500, slowOneIn: 0 },
      disk: { syncUs: [50, 2000] },
      // A member that misses a few entries needs a snapshot.
      config: { electionMs: ELECTION_MS, snapshotCount: 3, snapshotCatchUpEntries: 0 },
      tuning: { leaseCheckMs: LEASE_CHECK_MS, flushIntervalMs: seed % 3 === 0 ? 500 : 2, walSegmentBytes: 4096 },
    });
    for (const node of this.#cluster.nodes) {
      node.serveClients((member, env) =>
        this.#routers.set(node, new Router(member, env, { watchProgressMs: 600_000 })),
      );
    }
    this.#startAll();
  }

  get nowMs(): number {
    return this.#cluster.engine.now / 1000;
  }

  get serving(): SimNode[] {
    return this.#cluster.nodes.filter((node) => node.ready);
  }

  pick(nth: number): SimNode {
    return this.serving[nth % this.serving.length]!;
  }

  /** @returns the response as `plain` gives it, or the name of the refusal */
  call<Req extends object, Res, T>(
    node: SimNode,
    rpc: Rpc<Req, Res>,
    request: Partial<Req>,
    plain: (response: Res) => T,
  ): T | string {
    this.#note?.(`${node.name}: ${rpc.name} ${describeRequest(request)}`);
    const call = new FakeUnary(rpc.request.encode(rpc.request.make(request) as never));
    const router = this.#routers.get(node)!;
    node.enter(() => router.unary(router.at(rpc.path) as UnaryRoute, call));
    this.until(`${node.name} answers ${rpc.name}`, () => call.answers > 0);
    if (call.status !== null) return REFUSALS[call.status.message] ?? call.status.message;
    return plain(rpc.response.decode(call.response!));
  }

  open<Req, Res>(node: SimNode, rpc: Rpc<Req, Res>): ApiStream<Req, Res> {
    const call = new FakeStream();
    const router = this.#routers.get(node)!;
    const { member } = node;
    node.enter(() => router.stream(router.at(rpc.path) as StreamRoute, call));
    return {
      send: (request) => node.enter(() => call.push(rpc.request.encode(request as never))),
      received: () => call.sent.map((bytes) => rpc.response.decode(bytes)),
      isServed: () => node.member === member,
    };
  }

  waitUntil(ms: number): void {
    this.#note?.(`${Math.round(ms - this.nowMs)} ms pass`);
    this.#cluster.run(Math.ceil(ms - this.nowMs));
  }

  until(what: string, isDone: () => boolean): void {
    const stopped = () => this.#cluster.nodes.find((node) => node.failure !== null);
    if (!isDone()) this.#cluster.run(WITHIN_MS, () => isDone() || stopped() !== undefined);
    if (stopped() !== undefined) throw stopped()!.failure;
    if (!isDone()) throw new Error(`expected that ${what}, but that has not happened after ${WITHIN_MS / 1000} s`);
  }

  /** Waits until every member that serves follows the leader, and has applied its whole log. */
  settle(): void {
    this.until('all members catch up with a leader', () => {
      const leader = this.#cluster.leader()?.member?.inside.raft;
      return this.serving.every(({ member }) => {
        const { raft } = member!.inside;
        return raft.leader === leader?.id && raft.appliedIndex === leader.lastIndex;
      });
    });
  }

  powerCut(): void {
    this.#note?.('all members lose power, and restart');
    for (const node of this.#cluster.nodes) node.crash('none');
    this.#startAll();
  }

  /** Starts the member that is down, or else stops a follower. */
  toggleFollower(): void {
    const down = this.#cluster.nodes.find((node) => !node.up);
    const node = down ?? this.#follower();
    if (node === undefined) return;
    this.#note?.(`${node.name} ${node === down ? 'restarts and catches up' : 'loses power'}`);
    if (node === down) this.#startAll();
    else node.crash('none');
  }

  /** @returns false if there is no other member */
  moveLeader(): boolean {
    const target = this.#follower();
    if (target === undefined) return false;
    this.call(this.#cluster.leader()!, Maintenance.MoveLeader, { targetId: target.member!.memberId }, () => null);
    this.until(`${target.name} becomes the leader`, () => this.#cluster.leader() === target);
    this.settle();
    return true;
  }

  #follower(): SimNode | undefined {
    return this.serving.find((node) => node !== this.#cluster.leader());
  }

  #startAll(): void {
    this.#cluster.startAll();
    this.until('all members serve', () => this.#cluster.nodes.every((node) => node.ready));
    // Members reconnect after a delay, and a link between followers is needed once one of them leads.
    this.#cluster.run(ELECTION_MS);
    this.settle();
  }
}
