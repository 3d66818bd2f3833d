import { randomBytes } from 'node:crypto';
import { grpcMessage } from '../../../src/base/h2/client-frames.js';
import type { Call } from '../../../src/tools/bench/connection.js';
import { LoadConnection } from '../../../src/tools/bench/connection.js';
import { encode } from '../clients/etcd-proto.js';
import { newCall } from '../load/drive.js';
import { GRANT, KEEP_ALIVE, PUT, RANGE, REVOKE, TXN, WATCH, watchMessage } from '../load/requests.js';
import type { Cluster } from '../servers/cluster.js';

/** Calls go out in bursts this far apart: members then sync many writes at once, which saves most of the CPU. */
const TICK_MS = 50;
/** Calls that are due while a connection has so many unanswered are left out. */
const IN_FLIGHT_MAX = 2000;
/** Connections and watch streams that live at a time. Each tick replaces the oldest of either. */
const VISITORS = 20;
const COMPACT_MS = 5000;
const LEASE_TTL_S = 10;
/** About an object of Kubernetes. At 1,000 calls a second the log reaches its full size within seven minutes. */
const VALUE = randomBytes(2048);

type Request = [path: string, type: string, fields: Record<string, unknown>];
/** Calls that are sent one after the answer to the other. */
type Chain = Request[];

const key = (prefix: string, n: number) => Buffer.from(`${prefix}/${n}`);
const under = (prefix: string) => ({ key: Buffer.from(`${prefix}/`), range_end: Buffer.from(`${prefix}0`) });
const put = (name: Buffer, lease = 0): Request => [PUT, 'PutRequest', { key: name, value: VALUE, lease }];

/**
 * The calls of the n-th cycle. Most keys and all leases are new and go again, by a delete, a revocation or expiry, so
 * whatever a member keeps of them is a leak.
 */
function cycle(n: number): Chain[] {
  const fixed = key('fixed', n % 100);
  const swap = {
    compare: [{ key: fixed, target: 0, result: 1, version: 0 }],
    success: [{ request_put: { key: key('swapped', n % 100), value: VALUE } }],
  };
  const lease: Chain = [
    [GRANT, 'LeaseGrantRequest', { ID: n, TTL: LEASE_TTL_S }],
    put(key('leased', n), n),
    [KEEP_ALIVE, 'LeaseKeepAliveRequest', { ID: n }],
    [REVOKE, 'LeaseRevokeRequest', { ID: n }],
  ];
  return [
    n % 2 === 0 ? lease : lease.slice(0, -1),
    [put(key('passing', n)), ['/etcdserverpb.KV/DeleteRange', 'DeleteRangeRequest', { key: key('passing', n) }]],
    [put(fixed), [RANGE, 'RangeRequest', { key: fixed }], [TXN, 'TxnRequest', swap]],
    [[RANGE, 'RangeRequest', { ...under('leased'), limit: 5, serializable: true }]],
  ];
}

/** Puts, deletes, reads and leases at a steady rate, watches and connections that come and go, and compactions. */
export class Churn {
  answered = 0;
  failed = 0;
  readonly errors: string[] = [];
  readonly #cluster: Cluster;
  readonly #connections: LoadConnection[];
  readonly #timers: NodeJS.Timeout[];
  /** Functions that end a visitor, oldest first. */
  readonly #visitors: (() => void)[] = [];
  /** Chains that wait for the answer to a call, and chains that go on at the next tick. */
  readonly #rests = new WeakMap<Call, Chain>();
  readonly #ready: Chain[] = [];
  #ticks = 0;
  #cycles = 0;
  #due = 0;
  #isStopped = false;

  constructor(cluster: Cluster, rate: number) {
    this.#cluster = cluster;
    this.#connections = cluster.members.map(({ clientPort }) => {
      const connection = this.#connect(clientPort);
      connection.onEnd = (call) => {
        this.answered++;
        if (call.failed) this.failed++;
        const rest = this.#rests.get(call);
        if (rest) this.#ready.push(rest);
      };
      return connection;
    });
    let last = performance.now();
    const tick = (): void => {
      const now = performance.now();
      this.#due += ((now - last) * rate) / 1000;
      last = now;
      this.#ticks++;
      this.#send();
      this.#visit();
    };
    this.#timers = [setInterval(tick, TICK_MS), setInterval(() => void this.#compact(), COMPACT_MS)];
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) clearInterval(timer);
    for (const leave of this.#visitors) leave();
    for (const connection of this.#connections) connection.close();
  }

  #connect(port: number): LoadConnection {
    const connection = new LoadConnection('127.0.0.1', port);
    connection.onError = (err) => void this.errors.push(`connection to port ${port}: ${err.message}`);
    return connection;
  }

  #send(): void {
    const connection = this.#connections[this.#ticks % this.#connections.length]!;
    if (connection.inFlight > IN_FLIGHT_MAX) this.#due = 0;
    const chains = this.#ready.splice(0);
    while (this.#due > 0) {
      const fresh = cycle(++this.#cycles);
      this.#due -= fresh.flat().length;
      chains.push(...fresh);
    }
    for (const [request, ...rest] of chains) {
      const [path, type, fields] = request!;
      const call = newCall();
      if (rest.length > 0) this.#rests.set(call, rest);
      connection.call(path, grpcMessage(encode(type, fields)), call);
    }
  }

  /** Alternates between cutting a connection with open watches and cancelling a stream on a lasting connection. */
  #visit(): void {
    const { name, clientPort } = this.#cluster.members[this.#ticks % this.#cluster.members.length]!;
    if (this.#ticks % 2 === 0) {
      const connection = this.#connect(clientPort);
      const { key: from, range_end } = under('leased');
      connection.call(WATCH, watchMessage(from, range_end), newCall(), false);
      connection.call(WATCH, watchMessage(key('passing', this.#cycles + 1)), newCall(), false);
      this.#visitors.push(() => connection.close());
    } else {
      const options = { key: `fixed/${this.#ticks % 100}`, rangeEnd: '', startRevision: 0 };
      this.#visitors.push(this.#cluster.client(name).watch(options, { batch: () => {}, end: () => {} }));
    }
    if (this.#visitors.length > VISITORS) this.#visitors.shift()!();
  }

  async #compact(): Promise<void> {
    const client = this.#cluster.client(this.#cluster.names[this.#ticks % this.#cluster.names.length]!);
    const status = await client.status(5000);
    if (this.#isStopped || !status.ok || status.value.revision <= 1000) return;
    const revision = status.value.revision - 1000;
    await client.call('KV/Compact', 'CompactionRequest', 'CompactionResponse', { revision }, 5000);
  }
}
