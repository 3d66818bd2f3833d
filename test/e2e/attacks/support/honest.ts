import type { Decoded } from '../../../support/clients/etcd-proto.js';
import { decode, encode, methodOf } from '../../../support/clients/etcd-proto.js';
import type { Access, ByteStream, Caller } from '../../../support/clients/raw-client.js';
import { RawClient } from '../../../support/clients/raw-client.js';
import { Cluster } from '../../../support/servers/cluster.js';
import { PATIENCE_MS } from '../../../support/time/until.js';

const PAUSE_MS = 20;
/** A call has stood still if the bystander finishes this many rounds meanwhile. They take some 4 s on a quiet machine. */
export const STANDSTILL_ROUNDS = 150;

export interface Latencies {
  readonly calls: number;
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly worstMs: number;
  /** The rounds that the bystander finished during a call. Without a bystander they are NaN, which fails any bound. */
  readonly medianRounds: number;
  readonly worstRounds: number;
}

/**
 * A client that means well while others do not: it puts, reads what it put, hears of it by a watch, and keeps a lease
 * alive, one after the other, and takes down how long each took.
 */
export class Honest {
  readonly #client: RawClient;
  readonly #caller: Caller;
  readonly #times: number[] = [];
  readonly #rounds: number[] = [];
  readonly #heard = new Map<string, () => void>();
  readonly #watch: ByteStream;
  readonly #keeper: ByteStream;
  #kept: ((ttl: number) => void) | null = null;
  #lease = '0';
  #count = 0;
  #running: Promise<void> | null = null;
  #stop = false;
  #failed: Error | null = null;
  #bystander: { cluster: Cluster; client: Honest } | null = null;

  private constructor(endpoint: string, access: Access, token: string) {
    this.#client = new RawClient(endpoint, access);
    this.#caller = token === '' ? null : `token:${token}`;
    this.#watch = this.#stream('Watch/Watch', ({ events }) => {
      for (const event of events) this.#heard.get(event.kv.value.toString())?.();
    });
    this.#keeper = this.#stream('Lease/LeaseKeepAlive', ({ TTL }) => this.#kept?.(Number(TTL)));
  }

  static async start(endpoint: string, access: Access = {}, token = ''): Promise<Honest> {
    const honest = new Honest(endpoint, access, token);
    await honest.#open();
    return honest;
  }

  /** Starts the same traffic on a member that nobody attacks. A busy machine slows both clients, an attack only this one. */
  async addBystander(): Promise<void> {
    const cluster = await Cluster.start({ size: 1 });
    this.#bystander = { cluster, client: await Honest.start(cluster.first.endpoint) };
  }

  get #bystanderRounds(): number {
    return this.#bystander === null ? Number.NaN : this.#bystander.client.#count;
  }

  async #open(): Promise<void> {
    this.#watch.send(encode('WatchRequest', { create_request: { key: Buffer.from('honest') } }));
    const granted = await this.#call('Lease/LeaseGrant', { TTL: 60 });
    this.#lease = granted.ID;
    this.#running = this.#run().catch((err: Error) => {
      this.#failed = err;
    });
  }

  #stream(method: string, onResponse: (response: Decoded) => void): ByteStream {
    const { path, response } = methodOf(method);
    const stream = this.#client.open(path, (body) => onResponse(decode(response, body)), this.#caller);
    void stream.ended.then(({ code, message }) => {
      if (!this.#stop) this.#failed ??= new Error(`${method}: ${code} ${message}`);
    });
    return stream;
  }

  async #call(method: string, value: object): Promise<Decoded> {
    const rpc = methodOf(method);
    const { code, message, messages } = await this.#client.send(rpc, encode(rpc.request, value), this.#caller);
    // The rules changed between the question who he is and the write: he asks again, as clients do.
    if (message.includes('revision of auth store is old')) return this.#call(method, value);
    if (code !== 0) throw new Error(`${method}: ${code} ${message}`);
    return decode(rpc.response, messages[0]!);
  }

  async #run(): Promise<void> {
    while (!this.#stop) {
      const value = `v${this.#count++}`;
      const heard = new Promise<void>((resolve) => this.#heard.set(value, resolve));
      await this.#timed(() =>
        this.#call('KV/Put', {
          key: Buffer.from('honest'),
          value: Buffer.from(value),
          lease: this.#lease,
        }),
      );
      await this.#timed(() => within(heard, 'the watch'));
      this.#heard.delete(value);
      const { kvs } = await this.#timed(() => this.#call('KV/Range', { key: Buffer.from('honest') }));
      if (kvs[0]?.value.toString() !== value) throw new Error(`${kvs[0]?.value} was read where ${value} was put`);
      await this.#timed(async () => {
        const kept = new Promise<number>((resolve) => {
          this.#kept = resolve;
        });
        this.#keeper.send(encode('LeaseKeepAliveRequest', { ID: this.#lease }));
        if ((await within(kept, 'the lease')) === 0) throw new Error('the lease has expired');
      });
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
    }
  }

  async #timed<T>(action: () => Promise<T>): Promise<T> {
    const start = performance.now();
    const rounds = this.#bystanderRounds;
    const result = await action();
    if (!Number.isNaN(rounds)) this.#rounds.push(this.#bystanderRounds - rounds);
    this.#times.push(performance.now() - start);
    return result;
  }

  /** Latencies since the last call. @throws if one of the client's calls failed */
  latencies(): Latencies {
    if (this.#failed !== null) throw this.#failed;
    const times = this.#times.splice(0).sort((a, b) => a - b);
    const rounds = this.#rounds.splice(0).sort((a, b) => a - b);
    const none = this.#bystander === null ? Number.NaN : 0;
    return {
      calls: times.length,
      medianMs: Math.round(times[times.length >> 1] ?? 0),
      p99Ms: Math.round(times[Math.floor(times.length * 0.99)] ?? 0),
      worstMs: Math.round(times.at(-1) ?? 0),
      medianRounds: rounds[rounds.length >> 1] ?? none,
      worstRounds: rounds.at(-1) ?? none,
    };
  }

  async stop(): Promise<Latencies> {
    this.#stop = true;
    await this.#running;
    this.#watch.close();
    this.#keeper.close();
    this.#client.close();
    await this.#bystander?.client.stop().finally(() => this.#bystander?.cluster.dispose());
    return this.latencies();
  }
}

function within<T>(promise: Promise<T>, what: string): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`${what} is silent`)), PATIENCE_MS);
    promise.then((value) => {
      clearTimeout(timer);
      resolve(value);
    }, reject);
  });
}
