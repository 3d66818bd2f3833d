import { Rng } from '../../../base/util/rng.js';
import {
  DeleteRangeRequest,
  KV,
  Lease,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  makeRequestOp,
  makeWatchRequest,
  OpKind,
  PutRequest,
  RangeRequest,
  TxnRequest,
  Watch,
  WatchCreateRequest,
  WatchKind,
  WatchRequest,
} from '../../../base/wire/index.js';
import { GRPC_DEFAULTS, H2GrpcServer, Router } from '../../../store/rpc/index.js';
import { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import { heldMemory } from '../invariants/held-memory.js';
import type { SimOptions } from '../options.js';
import type { H2Call } from './h2-client.js';
import { SimH2Client } from './h2-client.js';

const BUDGET = 3_000_000;
/** The keys below `k` have half as many bytes again as the budget, so that a member cannot hold them all at once. */
const DATA_BYTES = 1.5 * BUDGET;
const ALL = { key: 'k', rangeEnd: 'l' };
/** One-way delay between members, and between a client and its member. */
const PEER_US = 1000;
const CLIENT_US = 200;
/** Time within which a call is answered if nothing holds it up. */
const PROMPT_MS = 1000;
const PATIENT_MS = 20_000;
const LEASE = 7n;

class ScenarioFailure extends Error {}

/** The scenario costs about as much as a run, so only a quarter of the seeds with a budget have it. */
export function hasMemoryScenario({ seed, config }: SimOptions): boolean {
  return Boolean(config.memoryBudget) && new Rng(seed).split('has memory drill').chance(1, 4);
}

/**
 * I25 under pressure. The clients of a run ask for too little to fill a budget. So a cluster of its own gets requests and slow
 * readers that would, through the real gRPC server. Its members are measured at random moments, and other clients must be served.
 * @returns what went wrong, for a report
 */
export function memoryScenario(seed: number): string | null {
  const scenario = new Scenario(seed, new Rng(seed).split('memory drill'));
  try {
    scenario.run();
    return null;
  } catch (err) {
    const text = err instanceof ScenarioFailure ? err.message : (err as Error).stack;
    return `in the scenario, with ${scenario.steps.join(', then ')}: ${text}`;
  }
}

class Scenario {
  readonly steps: string[] = [];
  readonly #cluster: SimCluster;
  readonly #rng: Rng;
  readonly #value: Buffer;
  #node!: SimNode;
  #server!: H2GrpcServer;
  #clients: SimH2Client[] = [];
  /** What a member holds before the first request. */
  #idleBytes = 0;

  constructor(seed: number, rng: Rng) {
    this.#rng = rng;
    this.#value = Buffer.alloc(rng.pick([12_000, 30_000]), 'v');
    this.#cluster = new SimCluster({
      seed,
      size: rng.pick([1, 3]),
      config: { memoryBudget: BUDGET },
      // The pieces of a large read are as small beside this budget as the real ones beside a real budget.
      tuning: { readPieceBytes: 16 << 10, walSegmentBytes: 1 << 20 },
      net: { minDelayUs: PEER_US, maxDelayUs: PEER_US, slowUs: PEER_US },
    });
  }

  run(): void {
    const pressures: Record<string, () => void> = {
      'writes while the disks hang': () => this.#writesWhileDisksHang(),
      'lists that are not read': () => this.#frozenLists(),
      'a watch that is not read': () => this.#frozenWatch(),
      'a burst of renewals': () => this.#renewals(),
      'one value for many watchers': () => this.#manyWatchers(),
      'a transaction that writes and lists': () => this.#writeAndList(),
    };
    // These leave no keys, so they come last.
    const deletions: Record<string, () => void> = {
      'a delete with previous values': () => this.#deleteWithPreviousValues(),
      'a delete under a watch': () => this.#deleteUnderWatch(),
      'single deletes under a watch': () => this.#singleDeletesUnderWatch(),
      'a watcher that catches up on a delete': () => this.#catchUp(),
    };
    this.#start();
    this.#step('a burst of writes', () => this.#mustSucceed(this.#write(DATA_BYTES, 'k')));
    const drawn = [
      ...this.#rng.shuffle(Object.entries(pressures)).slice(0, 3),
      this.#rng.pick(Object.entries(deletions)),
    ];
    for (const [name, press] of drawn) this.#step(name, press);
  }

  #start(): void {
    const cluster = this.#cluster;
    cluster.startAll();
    cluster.run(PATIENT_MS, () => cluster.nodes.every((node) => node.ready));
    this.#node = this.#rng.pick(cluster.nodes);
    this.#node.serveClients((member, env) => {
      const options = { ...GRPC_DEFAULTS, receiveBytesMax: 128 << 10, memory: member.memory };
      this.#server = new H2GrpcServer(new Router(member, env, { watchProgressMs: 600_000 }), env, options);
    });
    this.#idleBytes = this.#held(this.#node).bytes;
    const grant = LeaseGrantRequest.encode({ id: LEASE, ttl: 600 });
    this.#mustSucceed([this.#connect().call(Lease.LeaseGrant.path, grant)]);
  }

  #step(name: string, press: () => void): void {
    this.steps.push(name);
    press();
    for (const client of this.#clients.splice(0)) client.destroy();
    this.#cluster.run(10);
  }

  // --- pressures ---

  #writesWhileDisksHang(): void {
    for (const node of this.#cluster.nodes) node.hangDisk();
    const calls = this.#write(DATA_BYTES, 'w');
    // Writes wait in their sockets for a second, and are refused from then on.
    this.#watchMemory(PROMPT_MS + 200);
    for (const node of this.#cluster.nodes) node.releaseDisk();
    this.#watchMemory(PATIENT_MS, () => calls.every(isOver));
  }

  #frozenLists(): void {
    for (let i = 0; i < 200; i++) this.#connect().call(KV.Range.path, RangeRequest.encode(ALL), { isRead: false });
    this.#watchMemory(200);
    this.#mustSucceed([this.#connect().call(KV.Range.path, RangeRequest.encode({ ...ALL, limit: 2 }))], PROMPT_MS);
    this.#mustSucceed([this.#connect().call(KV.Range.path, RangeRequest.encode(ALL))]);
  }

  #frozenWatch(): void {
    const client = this.#connect();
    this.#watch(client, { ...ALL, startRevision: 1 }, { isRead: false });
    this.#watchMemory(100);
    this.#mustRenew(client, 5, PROMPT_MS);
    this.#mustSucceed([client.call(KV.Range.path, RangeRequest.encode({ key: 'none' }))], PROMPT_MS);
  }

  /** One at a time, the renewals would take a round trip between members each. */
  #renewals(): void {
    this.#mustRenew(this.#connect(), 200, (50 * 2 * PEER_US) / 1000);
  }

  #manyWatchers(): void {
    const client = this.#connect();
    const watches = Array.from({ length: 40 }, () => this.#watch(client, { key: 'one' }, { isRead: false }));
    this.#cluster.run(PROMPT_MS, () => watches.every((watch) => watch.messages > 0));
    const put = PutRequest.encode({ key: 'one', value: Buffer.alloc(120_000, 'v') });
    this.#mustSucceed([this.#connect().call(KV.Put.path, put)]);
  }

  #writeAndList(): void {
    const put = makeRequestOp(OpKind.PUT, PutRequest.make({ key: 'one' }));
    const success = [put, makeRequestOp(OpKind.RANGE, RangeRequest.make(ALL))];
    this.#connect().call(KV.Txn.path, TxnRequest.encode({ success }), { isRead: false });
    this.#watchMemory(200);
  }

  #deleteWithPreviousValues(): void {
    this.#connect().call(KV.DeleteRange.path, DeleteRangeRequest.encode({ ...ALL, prevKv: true }), { isRead: false });
    this.#watchMemory(200);
  }

  #deleteUnderWatch(): void {
    const watch = this.#watch(this.#connect(), { ...ALL, prevKv: true }, { isRead: this.#rng.chance(1, 2) });
    this.#cluster.run(PROMPT_MS, () => watch.messages > 0);
    this.#deleteAll();
    this.#watchMemory(200);
  }

  #singleDeletesUnderWatch(): void {
    const client = this.#connect();
    const watch = this.#watch(client, { ...ALL, prevKv: true }, { isRead: true });
    for (let i = 0; i < DATA_BYTES / this.#value.length; i++) {
      // The watcher keeps up: it has its created response, and the event of each earlier delete.
      this.#cluster.run(PROMPT_MS, () => watch.messages > i);
      client.call(KV.DeleteRange.path, DeleteRangeRequest.encode({ key: `k${i}` }));
    }
    this.#watchMemory(200);
  }

  #catchUp(): void {
    this.#deleteAll();
    const startRevision = this.#node.member?.revision ?? 0;
    this.#watch(this.#connect(), { ...ALL, startRevision, prevKv: true }, { isRead: this.#rng.chance(1, 2) });
    this.#watchMemory(200);
  }

  // --- requests ---

  #connect(): SimH2Client {
    const later = (fn: () => void): void => void this.#cluster.engine.schedule(CLIENT_US, fn);
    const client = new SimH2Client(this.#node, `client:${this.#clients.length}`, later);
    this.#clients.push(client);
    this.#node.enter(() => this.#server.serve(client));
    return client;
  }

  /** Sends all puts at once, over several connections. */
  #write(bytes: number, prefix: string): H2Call[] {
    const clients = Array.from({ length: 4 }, () => this.#connect());
    return Array.from({ length: bytes / this.#value.length }, (_, i) =>
      (clients[i % 4] as SimH2Client).call(KV.Put.path, PutRequest.encode({ key: prefix + i, value: this.#value })),
    );
  }

  #deleteAll(): void {
    this.#mustSucceed([this.#connect().call(KV.DeleteRange.path, DeleteRangeRequest.encode(ALL))]);
  }

  #watch(client: SimH2Client, create: Partial<WatchCreateRequest>, options: { isRead: boolean }): H2Call {
    const watch = client.call(Watch.Watch.path, null, options);
    watch.send(WatchRequest.encode(makeWatchRequest(WatchKind.CREATE, WatchCreateRequest.make(create))));
    return watch;
  }

  // --- checks ---

  #mustRenew(client: SimH2Client, count: number, withinMs: number): void {
    const renewals = client.call(Lease.LeaseKeepAlive.path, null);
    // A stream that stalls may still answer the requests that it read before it was full, so there are two rounds.
    for (const total of [count, 2 * count]) {
      for (let i = 0; i < count; i++) renewals.send(LeaseKeepAliveRequest.encode({ id: LEASE }));
      this.#watchMemory(withinMs, () => renewals.messages === total);
      if (renewals.messages === total) continue;
      throw new ScenarioFailure(`${renewals.messages} of ${total} renewals are answered after ${withinMs} ms`);
    }
  }

  #mustSucceed(calls: readonly H2Call[], withinMs = PATIENT_MS): void {
    this.#watchMemory(withinMs, () => calls.every(isOver));
    const failed = calls.find(({ outcome }) => outcome !== 'OK');
    if (failed === undefined) return;
    throw new ScenarioFailure(
      `a call ${isOver(failed) ? `fails: ${failed.outcome}` : `has no answer after ${withinMs} ms`}`,
    );
  }

  /** Lets time pass, and measures a member at random moments, which are ever further apart, and at the end. */
  #watchMemory(ms: number, isDone: () => boolean = () => false): void {
    const { engine, nodes } = this.#cluster;
    const until = engine.now + 1000 * ms;
    for (let spanUs = 20_000; engine.now < until && !isDone(); spanUs *= 8) {
      engine.run(Math.min(until, engine.now + this.#rng.below(spanUs)), isDone);
      this.#measure(engine.now < until && !isDone() ? this.#rng.pick(nodes) : this.#node);
    }
  }

  #measure(node: SimNode): void {
    const { bytes, largest } = this.#held(node);
    if (bytes <= this.#idleBytes + BUDGET) return;
    throw new ScenarioFailure(`${node.name} holds ${bytes} bytes with a budget of ${BUDGET}: ${largest}`);
  }

  #held(node: SimNode) {
    if (node.member === null) throw new ScenarioFailure(`${node.name} has stopped: ${node.failure?.stack}`);
    return heldMemory(node === this.#node ? [node.member, this.#server] : [node.member]);
  }
}

function isOver(call: H2Call): boolean {
  return call.outcome !== null;
}
