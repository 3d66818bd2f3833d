import { randomBytes, randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { grpcMessage } from '../../../src/base/h2/client-frames.js';
import type { Call, CallError } from '../../../src/tools/bench/connection.js';
import { LoadConnection } from '../../../src/tools/bench/connection.js';
import type { Decoded } from '../clients/etcd-proto.js';
import { decode, encode, methodOf } from '../clients/etcd-proto.js';
import { newCall } from '../load/drive.js';
import { MessageReader, WATCH, watchMessage } from '../load/requests.js';
import type { Cluster, Member } from '../servers/cluster.js';
import { sleep } from '../servers/member-process.js';
import { PATIENCE_MS, until } from '../time/until.js';

const WRITES_PER_SECOND = 30;
const NODE_COUNT = 200;
const POD_COUNT = 2000;
const NODE_LEASES = { prefix: '/registry/leases/kube-node-lease/', valueBytes: 450 };
const PODS = { prefix: '/registry/pods/default/', valueBytes: 6000 };
const EVENTS = { prefix: '/registry/events/default/', valueBytes: 650 };
type Resource = typeof PODS;

const VISIT_MS = 1000;
const SHORT_WATCH_MS = 3000;
/** Few writers fill the store. A member keeps the memory of a burst, and a leak could then grow in it unseen. */
const FILL_WRITERS = 4;
const GRPC_PREFIX_BYTES = 5;
const DELETE_EVENT = 1;

type Job = 'writes' | 'leases' | 'lists' | 'compactions' | 'short-lived clients';

const endOf = ({ prefix }: Resource): Buffer => Buffer.from(`${prefix.slice(0, -1)}0`);
const keyOf = ({ prefix }: Resource, n: number): string => prefix + String(n).padStart(7, '0');

/** Makes text that compresses about as well as an object of Kubernetes. */
function valueFor({ valueBytes }: Resource): Buffer {
  const ids = randomBytes(4 * Math.ceil(valueBytes / 50)).toString('hex');
  return Buffer.from(
    ids.replace(/.{8}/g, '{"type":"Ready","status":"True","reason":"","id":"$&"},').slice(0, valueBytes),
  );
}

/** The traffic of three kube-apiservers in a small cluster, each on its own member, and of clients that come and go. */
export class KubernetesLoad {
  /** How often each kind of work has begun, and how often it has succeeded. */
  readonly jobs = new Map<Job, { begun: number; succeeded: number; lastError: string }>();
  readonly #cluster: Cluster;
  readonly #periodMs: number;
  readonly #connections: LoadConnection[];
  /** For each long-lived client, the puts and deletions that its watches have delivered. */
  readonly #watched: { puts: number; deletions: number }[] = [];
  readonly #onEnd = new WeakMap<Call, (error: CallError | null) => void>();
  /** The mod revision of each node lease and pod. */
  readonly #revisions = new Map<string, number>();
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #errors = new Set<string>();
  #revision = 0;
  #revisionToCompact = 0;
  #eventLease = '0';
  #eventCount = 0;
  #running = 0;

  /** @param periodMs the time between two compactions, which is also the least time for which an event lives */
  constructor(cluster: Cluster, periodMs: number) {
    this.#cluster = cluster;
    this.#periodMs = periodMs;
    this.#connections = cluster.members.map((member) => {
      const connection = this.#connect(member);
      connection.onError = (err) => {
        this.#errors.add(`connection to ${member.name}: ${err.message}`);
        connection.abort(err.message);
      };
      return connection;
    });
  }

  /** Fills the store, and starts the traffic. */
  async start(): Promise<void> {
    const fill = async (_: unknown, writer: number): Promise<void> => {
      for (let n = writer; n < NODE_COUNT; n += FILL_WRITERS) await this.#update(n, NODE_LEASES, n);
      for (let n = writer; n < POD_COUNT; n += FILL_WRITERS) await this.#update(n, PODS, n);
    };
    await Promise.all(Array.from({ length: FILL_WRITERS }, fill));
    await this.#grantEventLease(0);
    this.#revisionToCompact = this.#revision;
    for (const connection of this.#connections) this.#watchAll(connection);
    this.#repeat('writes', 1000 / WRITES_PER_SECOND, (n) => this.#write(n));
    this.#repeat('leases', this.#periodMs / 5, (n) => this.#grantEventLease(n));
    this.#repeat('lists', this.#periodMs / 2, (n) => this.#listPods(n));
    this.#repeat('compactions', this.#periodMs, (n) => this.#compact(n));
    this.#repeat('short-lived clients', VISIT_MS, (n) => (n % 2 === 0 ? this.#readAndClose(n) : this.#watchAndCut(n)));
  }

  /** The number of events whose deletion the first client has seen. */
  get expiredEvents(): number {
    return this.#watched[0]?.deletions ?? 0;
  }

  /** Ends the traffic. @returns the ways in which it fell short, since steady figures prove nothing without it */
  async finish(): Promise<string[]> {
    for (const timer of this.#timers) clearInterval(timer);
    const writes = this.jobs.get('writes')!;
    const isDone = () => this.#running === 0 && this.#watched.every(({ puts }) => puts >= writes.succeeded);
    const problems: string[] = [];
    await until(isDone, 'all responses and watch events').catch((err: Error) => problems.push(err.message));
    for (const [job, { begun, succeeded, lastError }] of this.jobs) {
      if (succeeded < 0.9 * begun) problems.push(`only ${succeeded} of ${begun} ${job} succeeded: ${lastError}`);
    }
    const liveEvents = this.#eventCount - this.expiredEvents;
    const liveEventsMax = (WRITES_PER_SECOND / 4) * (this.#eventTtlSeconds + 60);
    if (liveEvents > liveEventsMax) problems.push(`${liveEvents} of ${this.#eventCount} events have not expired`);
    return [...this.#errors, ...problems];
  }

  close(): void {
    for (const timer of this.#timers) clearInterval(timer);
    for (const connection of this.#connections) connection.close();
  }

  /** Begins the job once in every interval. A late timer catches up, so that a busy machine does not lower the rate. */
  #repeat(job: Job, intervalMs: number, work: (n: number) => Promise<void>): void {
    const tally = { begun: 0, succeeded: 0, lastError: 'no response' };
    this.jobs.set(job, tally);
    const run = async (): Promise<void> => {
      this.#running++;
      try {
        await work(tally.begun++);
        tally.succeeded++;
      } catch (err) {
        tally.lastError = (err as Error).message;
      }
      this.#running--;
    };
    const began = performance.now();
    const tick = (): void => {
      const due = Math.round((performance.now() - began) / intervalMs);
      while (tally.begun < due) void run();
    };
    this.#timers.push(setInterval(tick, intervalMs));
  }

  async #write(n: number): Promise<void> {
    if (n % 2 === 0) return this.#update(n, NODE_LEASES, (n / 2) % NODE_COUNT);
    if (n % 4 === 1) return this.#update(n, PODS, randomInt(POD_COUNT));
    await this.#guardedPut(n, keyOf(EVENTS, n), valueFor(EVENTS), this.#eventLease);
    this.#eventCount++;
  }

  async #update(client: number, resource: Resource, n: number): Promise<void> {
    const key = keyOf(resource, n);
    this.#revisions.set(key, await this.#guardedPut(client, key, valueFor(resource)));
  }

  /** Writes the key unless somebody else has changed it. @returns its new mod revision */
  async #guardedPut(client: number, key: string, value: Buffer, lease = '0'): Promise<number> {
    const { header, succeeded, responses } = await this.#request(client, 'KV/Txn', {
      compare: [{ key, target: 'MOD', result: 'EQUAL', mod_revision: this.#revisions.get(key) ?? 0 }],
      success: [{ request_put: { key, value, lease } }],
      failure: [{ request_range: { key } }],
    });
    this.#revision = Math.max(this.#revision, Number(header.revision));
    if (succeeded) return Number(header.revision);
    this.#revisions.set(key, Number(responses[0].response_range.kvs[0]?.mod_revision ?? 0));
    throw new Error(`${key} has changed meanwhile`);
  }

  /** As in kube-apiserver, the events of a fifth of a period share a lease, whose TTL is longer by that time. */
  get #eventTtlSeconds(): number {
    return Math.ceil((1.2 * this.#periodMs) / 1000);
  }

  async #grantEventLease(client: number): Promise<void> {
    this.#eventLease = (await this.#request(client, 'Lease/LeaseGrant', { TTL: this.#eventTtlSeconds })).ID;
  }

  async #listPods(client: number): Promise<void> {
    const request = { key: PODS.prefix, range_end: endOf(PODS), limit: 500, revision: 0 };
    for (;;) {
      const { header, kvs, more } = await this.#request(client, 'KV/Range', request);
      if (!more) return;
      request.key = `${kvs.at(-1).key}\0`;
      request.revision ||= Number(header.revision);
    }
  }

  /** Compacts to the revision of one period ago. */
  async #compact(client: number): Promise<void> {
    const revision = this.#revisionToCompact;
    this.#revisionToCompact = this.#revision;
    await this.#request(client, 'KV/Compact', { revision });
  }

  async #readAndClose(n: number): Promise<void> {
    const client = this.#cluster.connect(this.#memberFor(n).endpoint);
    try {
      for (const key of [keyOf(NODE_LEASES, n % NODE_COUNT), keyOf(PODS, randomInt(POD_COUNT))]) {
        const result = await client.call('KV/Range', 'RangeRequest', 'RangeResponse', { key }, PATIENCE_MS);
        if (!result.ok) throw new Error(result.error.message);
      }
    } finally {
      client.close();
    }
  }

  /** Destroys the socket under an open watch, without a goodbye in HTTP/2 or TLS. */
  async #watchAndCut(n: number): Promise<void> {
    const connection = this.#connect(this.#memberFor(n));
    connection.onError = (err) => connection.abort(err.message);
    const call = newCall();
    connection.call(WATCH, watchMessage(Buffer.from(NODE_LEASES.prefix), endOf(NODE_LEASES)), call, false);
    await sleep(SHORT_WATCH_MS);
    connection.close();
    if (call.failed || !call.gotData) throw new Error('a short watch has failed or got no response');
  }

  #watchAll(connection: LoadConnection): void {
    const watched = { puts: 0, deletions: 0 };
    this.#watched.push(watched);
    for (const resource of [NODE_LEASES, PODS, EVENTS]) {
      let unacknowledgedBytes = 0;
      const reader = new MessageReader((buf, from, to) => {
        for (const { type } of decode('WatchResponse', buf.subarray(from, to)).events) {
          watched[type === DELETE_EVENT ? 'deletions' : 'puts']++;
        }
      });
      const onData: Call['onData'] = (buf, from, to) => {
        reader.push(buf, from, to);
        unacknowledgedBytes += to - from;
        if (unacknowledgedBytes < 2 ** 20) return;
        connection.widen(stream, unacknowledgedBytes);
        unacknowledgedBytes = 0;
      };
      const message = watchMessage(Buffer.from(resource.prefix), endOf(resource), this.#revision + 1, true);
      const stream = connection.call(WATCH, message, { ...newCall(), onData }, false);
    }
  }

  /** Sends a unary request. @param client any number, by which the long-lived clients take turns */
  async #request(client: number, name: string, fields: object): Promise<Decoded> {
    const { path, request, response } = methodOf(name);
    const chunks: Buffer[] = [];
    const call: Call = { ...newCall(), onData: (buf, from, to) => chunks.push(Buffer.from(buf.subarray(from, to))) };
    const ended = new Promise<CallError | null>((resolve) => this.#onEnd.set(call, resolve));
    this.#connections[client % this.#connections.length]!.call(path, grpcMessage(encode(request, fields)), call);
    const error = await ended;
    if (error) throw new Error(`${name}: ${error.message}`);
    return decode(response, Buffer.concat(chunks).subarray(GRPC_PREFIX_BYTES));
  }

  #memberFor(n: number): Member {
    return this.#cluster.members[n % this.#cluster.members.length]!;
  }

  #connect({ clientPort }: Member): LoadConnection {
    const { authority, cert, key } = this.#cluster.pki;
    const tls = { ca: readFileSync(authority.caFile), cert: readFileSync(cert), key: readFileSync(key) };
    const connection = new LoadConnection('127.0.0.1', clientPort, { tls });
    connection.onEnd = (call, error) => this.#onEnd.get(call)?.(error);
    return connection;
  }
}
