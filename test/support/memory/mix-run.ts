/** Runs one mix against real processes, and measures them from outside. */
import { existsSync, readFileSync } from 'node:fs';
import {
  CompactionRequest,
  DeleteRangeRequest,
  KV,
  Lease,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  Maintenance,
  makeRequestOp,
  makeWatchRequest,
  OpKind,
  PutRequest,
  RangeRequest,
  SortOrder,
  SortTarget,
  TxnRequest,
  Watch,
  WatchCreateRequest,
  WatchKind,
  WatchRequest,
} from '../../../src/base/wire/index.js';
import { KeelClient } from '../../../src/client/index.js';
import type { CallOptions } from '../clients/h2-client.js';
import { H2Client } from '../clients/h2-client.js';
import { Cluster } from '../servers/cluster.js';
import { sleep } from '../servers/member-process.js';
import { keyAt, putOp, repeat, valueAt } from './data.js';
import { FarLine } from './far-line.js';
import type { Gauge } from './gauge.js';
import type { Action, ListHow, Mix, Pace } from './mix.js';

export interface MixResult {
  readonly peakMiB: number;
  /** Longest pause of a member's main thread while it served, in CPU time; 0 if all were below 20 ms. */
  readonly pauseMs: number;
  /** Time that a healthy client's large list took beside the readers of the mix. */
  readonly listMs: number;
  /** Number of calls that failed, by their error. */
  readonly failures: ReadonlyMap<string, number>;
  readonly problems: readonly string[];
}

const PROBE = new URL('./pause-probe.js', import.meta.url).href;
const ALL = { key: 'k', rangeEnd: 'l' };
const [DATA_LEASE, OTHER_LEASE] = [1n, 2n];

// These bounds keep a mix at a few seconds of CPU.
const KEYS_MAX = 100_000;
const PUTS_MAX = 2000;
const PUT_BYTES_MAX = 100 << 20;
/** Bytes that all readers of a mix take together. Then they freeze. */
const READ_BYTES_MAX = 300 << 20;
/** Time for which an action with readers is waited for, and for which the members are watched after the last action. */
const LINGER_MS = 700;
/** Time after which a call counts as hanging. */
const HANG_MS = 120_000;
/** Time after which the readers leave. */
const READERS_STAY_MS = HANG_MS / 2;
/** Size of a healthy client's list. */
const LIST_BYTES = 5_000_000;

const LISTS: Readonly<Record<ListHow, Partial<RangeRequest>>> = {
  all: {},
  gzip: {},
  page: { limit: 500 },
  'keys-only': { keysOnly: true },
  'by-revision': { sortTarget: SortTarget.MOD, sortOrder: SortOrder.DESCEND },
  'by-value': { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND },
};

export async function runMix(mix: Mix, budget: number, gauge: Gauge): Promise<MixResult> {
  const cluster = await Cluster.start({
    kind: 'keel',
    size: mix.members,
    flags: [`--memory-budget=${budget}`],
    nodeArgs: ['--import', PROBE],
    heartbeatMs: 100,
    electionMs: mix.members === 1 ? 1000 : 5000,
    readyTimeoutMs: HANG_MS,
  });
  return playMix(mix, cluster, gauge);
}

/** Plays a mix on members that have been started, and disposes of them. */
export async function playMix(mix: Mix, cluster: Cluster, gauge?: Gauge): Promise<MixResult> {
  const run = new MixRun(mix, cluster, gauge);
  try {
    await run.play();
    return {
      peakMiB: gauge?.take() ?? 0,
      pauseMs: run.pauseMs,
      listMs: run.listMs,
      failures: run.failures,
      problems: run.problems,
    };
  } finally {
    run.close();
    gauge?.follow([]);
    await cluster.dispose();
  }
}

class MixRun {
  readonly failures = new Map<string, number>();
  readonly problems: string[] = [];
  pauseMs = 0;
  listMs = 0;
  readonly #mix: Mix;
  readonly #cluster: Cluster;
  readonly #gauge: Gauge | undefined;
  readonly #endpoint: string;
  readonly #keys: number;
  readonly #clients: H2Client[] = [];
  readonly #readers: H2Client[] = [];
  #readBytes = 0;
  #isRestarting = false;

  constructor(mix: Mix, cluster: Cluster, gauge: Gauge | undefined) {
    this.#mix = mix;
    this.#cluster = cluster;
    this.#gauge = gauge;
    this.#endpoint = cluster.endpoints[0] as string;
    this.#keys = Math.min(KEYS_MAX, Math.ceil((mix.dataMiB << 20) / (mix.keyBytes + mix.valueBytes)));
  }

  async play(): Promise<void> {
    this.#follow();
    this.#gauge?.take();
    await this.#within('writing the data', this.#fill());
    const running: Promise<unknown>[] = [];
    const leaving = setTimeout(() => {
      for (const reader of this.#readers) reader.close();
    }, READERS_STAY_MS);
    for (const action of this.#mix.actions) {
      if (this.#hasLostMember) break;
      running.push(this.#within(action.kind, this.#act(action)));
      if (action.waits || action.kind === 'restart') await running.at(-1);
    }
    await Promise.all(running);
    clearTimeout(leaving);
    await this.#within('a client beside the mix', this.#bystander());
    await this.#within('a list beside the mix', this.#listBeside());
    await sleep(LINGER_MS);
    this.#notePauses();
    for (const { name, process } of this.#cluster.members) {
      if (!process.running) this.problems.push(`${name} has ended after: ${process.log().slice(-300).trim()}`);
    }
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  async #act(action: Action): Promise<unknown> {
    switch (action.kind) {
      case 'puts':
        return this.#puts(action.connections, action.atOnce, action.prevKv);
      case 'one-value':
        return this.#write(KV.Put.path, PutRequest.encode({ key: 'k', value: valueAt(0, 1_400_000) }));
      case 'keep-values': {
        const puts = Array.from({ length: Math.min(128, this.#keys) }, (_, i) => ({
          key: this.#key(i),
          ignoreValue: true,
        }));
        return this.#write(KV.Txn.path, TxnRequest.encode({ success: puts.map(putOp) }));
      }
      case 'gets':
        return this.#read(action, KV.Range.path, (i) => RangeRequest.encode({ key: this.#key(i) }));
      case 'lists': {
        const request = RangeRequest.encode({ ...ALL, ...LISTS[action.how] });
        return this.#read(action, KV.Range.path, () => request, { gzip: action.how === 'gzip' });
      }
      case 'write-and-list': {
        const success = [putOp({ key: 'other' }), makeRequestOp(OpKind.RANGE, RangeRequest.make(ALL))];
        return this.#read(action, KV.Txn.path, () => TxnRequest.encode({ success }));
      }
      case 'delete':
        return this.#read(action, KV.DeleteRange.path, () =>
          DeleteRangeRequest.encode({ ...ALL, prevKv: action.prevKv }),
        );
      case 'watches': {
        const { prevKv, fragment, fromStart } = action;
        const create = WatchCreateRequest.make({ ...ALL, prevKv, fragment, startRevision: Number(fromStart) });
        const request = WatchRequest.encode(makeWatchRequest(WatchKind.CREATE, create));
        return this.#read(action, Watch.Watch.path, () => request, { staysOpen: true });
      }
      case 'paused-watchers':
        return this.#pausedWatchers(action.connections);
      case 'revoke':
        return this.#write(Lease.LeaseRevoke.path, LeaseRevokeRequest.encode({ id: DATA_LEASE }));
      case 'compact':
        return this.#compact();
      case 'snapshot':
        return this.#read(action, Maintenance.Snapshot.path, () => Buffer.alloc(0));
      case 'restart':
        return this.#restart();
    }
  }

  async #fill(): Promise<void> {
    const client = this.#connect('fast');
    const must = async (path: string, request: Buffer): Promise<void> => {
      const outcome = await client.call(path, request);
      if (outcome !== 'OK') throw new Error(outcome);
    };
    for (const id of [DATA_LEASE, OTHER_LEASE])
      await must(Lease.LeaseGrant.path, LeaseGrantRequest.encode({ id, ttl: 3600 }));
    const { keyBytes, valueBytes, isLeased } = this.#mix;
    const each = Math.min(128, Math.ceil(500_000 / (keyBytes + valueBytes)));
    let lease = isLeased ? DATA_LEASE : 0n;
    await repeat(Math.ceil(this.#keys / each), 4, async (n) => {
      const puts = Array.from({ length: Math.min(each, this.#keys - n * each) }, (_, i) => this.#put(n * each + i));
      const write = () =>
        must(KV.Txn.path, TxnRequest.encode({ success: puts.map((put) => putOp({ ...put, lease })) }));
      await write().catch((err: Error) => {
        if (!err.message.includes('the end of this lease would not fit')) throw err;
        lease = 0n;
        return write();
      });
    });
  }

  #puts(connections: number, atOnce: number, prevKv: boolean): Promise<unknown> {
    const clients = Array.from({ length: connections }, () => this.#connect('fast', false));
    const count = Math.min(PUTS_MAX, Math.ceil(PUT_BYTES_MAX / this.#mix.valueBytes));
    return repeat(count, atOnce, (i) => {
      const request = PutRequest.encode({ ...this.#put(i), prevKv });
      return this.#counted((clients[i % connections] as H2Client).call(KV.Put.path, request));
    });
  }

  #write(path: string, request: Buffer): Promise<unknown> {
    return this.#counted(this.#connect('fast', false).call(path, request));
  }

  /** Makes calls whose answers may never end, on up to 30 connections. Each stalled call has its own. */
  async #read(
    how: { pace: Pace; calls?: number },
    path: string,
    request: (i: number) => Buffer,
    options?: CallOptions,
  ) {
    const { pace, calls = 1 } = how;
    const connections = pace === 'stalled' ? calls : Math.min(calls, 30);
    const clients = Array.from({ length: connections }, () => this.#connect(pace));
    this.#readers.push(...clients);
    const ends = Array.from({ length: calls }, (_, i) =>
      this.#counted((clients[i % clients.length] as H2Client).call(path, request(i), options)),
    );
    await Promise.race([Promise.all(ends), sleep(LINGER_MS)]);
  }

  /** Clients read a megabyte and watch it. Then they acknowledge nothing any more, and a megabyte of events fills their send windows. */
  async #pausedWatchers(connections: number): Promise<void> {
    const put = () => this.#write(KV.Put.path, PutRequest.encode({ key: 'p', value: valueAt(0, 1_000_000) }));
    const watch = WatchRequest.encode(makeWatchRequest(WatchKind.CREATE, WatchCreateRequest.make({ key: 'p' })));
    const line = new FarLine(0);
    await put();
    await repeat(connections, 2, (): Promise<void> => {
      const client = this.#connectOver(line);
      void this.#counted(client.call(Watch.Watch.path, watch, { staysOpen: true }));
      return this.#counted(client.call(KV.Range.path, RangeRequest.encode({ key: 'p' })));
    });
    line.isPaused = true;
    await put();
    await sleep(LINGER_MS);
  }

  async #compact(): Promise<unknown> {
    const client = new KeelClient({ endpoints: this.#endpoint, requestTimeoutMs: HANG_MS });
    const { header } = await client.kv.get('none').finally(() => client.close());
    return this.#write(KV.Compact.path, CompactionRequest.encode({ revision: header.revision, physical: true }));
  }

  /** Kills the member of the clients, which then applies the end of its log again. */
  async #restart(): Promise<void> {
    const { name, process } = this.#cluster.members[0] as Cluster['members'][number];
    this.#notePauses();
    this.#isRestarting = true;
    await this.#cluster.kill9(name);
    process.start();
    this.#isRestarting = false;
    this.#follow();
    await process.ready(HANG_MS);
  }

  /** However the others behave, a client must be able to renew a lease, and to write and read a key. */
  async #bystander(): Promise<void> {
    const requests: [string, Buffer][] = [
      [Lease.LeaseKeepAlive.path, LeaseKeepAliveRequest.encode({ id: OTHER_LEASE })],
      [KV.Put.path, PutRequest.encode({ key: 'other' })],
      [KV.Range.path, RangeRequest.encode({ key: 'other' })],
    ];
    const client = this.#connect('fast', false);
    for (const [path, request] of requests) {
      let outcome = await client.call(path, request);
      // A busy machine may need longer than a request's timeout for what the mix has left to do.
      while (/timed out/.test(outcome)) outcome = await client.call(path, request);
      if (outcome !== 'OK') throw new Error(`${path}: ${outcome}`);
    }
  }

  /** Lists five large values of its own, and as many bytes of the mix's keys, unless the mix has deleted them. */
  async #listBeside(): Promise<void> {
    const { roundTripMs = 0 } = this.#mix;
    const client = roundTripMs === 0 ? this.#connect('fast', false) : this.#connectOver(new FarLine(roundTripMs));
    const must = async (path: string, request: Buffer): Promise<void> => {
      const outcome = await client.call(path, request);
      if (outcome !== 'OK') throw new Error(`${path}: ${outcome}`);
    };
    for (let i = 0; i < 5; i++)
      await must(KV.Put.path, PutRequest.encode({ key: `m${i}`, value: valueAt(i, LIST_BYTES / 5) }));
    const limit = Math.ceil(LIST_BYTES / (this.#mix.keyBytes + this.#mix.valueBytes));
    for (const range of [
      { key: 'm', rangeEnd: 'n' },
      { ...ALL, limit },
    ]) {
      const start = this.#unhinderedMs();
      await must(KV.Range.path, RangeRequest.encode(range));
      this.listMs = Math.max(this.listMs, Math.round(this.#unhinderedMs() - start));
    }
  }

  /** A clock that stands still while the member waits for a core, so that a busy machine does not count. */
  #unhinderedMs(): number {
    const path = `/proc/${this.#cluster.members[0]?.process.pid}/schedstat`;
    const waitedNs = existsSync(path) ? Number(readFileSync(path, 'latin1').split(' ')[1]) : 0;
    return performance.now() - waitedNs / 1e6;
  }

  /** @param mayFreeze whether the client stops reading once the mix has read enough */
  #connect(pace: Pace, mayFreeze = true): H2Client {
    const mayRead = (bytes: number): boolean => !mayFreeze || (this.#readBytes += bytes) < READ_BYTES_MAX;
    this.#clients.push(new H2Client(this.#endpoint, { pace, mayRead }));
    return this.#clients.at(-1) as H2Client;
  }

  #connectOver(line: FarLine): H2Client {
    const client = new H2Client(this.#endpoint, { pace: 'fast', line });
    this.#clients.push(client);
    return client;
  }

  #key(i: number): string {
    return keyAt(i % this.#keys, this.#mix.keyBytes);
  }

  #put(i: number): Partial<PutRequest> {
    return { key: this.#key(i), value: valueAt(i, this.#mix.valueBytes) };
  }

  async #counted(call: Promise<string>): Promise<void> {
    const outcome = await call;
    if (outcome !== 'OK') this.failures.set(outcome, (this.failures.get(outcome) ?? 0) + 1);
  }

  async #within(what: string, work: Promise<unknown>): Promise<void> {
    let isOver = false;
    const failed = (err: Error): void => void this.problems.push(`${what}: ${err.message}`);
    const over = work.catch(failed).finally(() => (isOver = true));
    for (const end = Date.now() + HANG_MS; !isOver && !this.#hasLostMember; await Promise.race([over, sleep(200)])) {
      if (Date.now() > end) return failed(new Error('it does not end'));
    }
  }

  get #hasLostMember(): boolean {
    return !this.#isRestarting && this.#cluster.members.some(({ process }) => !process.running);
  }

  #follow(): void {
    this.#gauge?.follow(this.#cluster.members.map(({ process }) => process.pid));
  }

  #notePauses(): void {
    for (const { process } of this.#cluster.members) {
      const whileServing = process.log().split('ready to serve client requests').slice(1).join('');
      const pauses = [...whileServing.matchAll(/^main thread paused for (\d+) ms$/gm)];
      this.pauseMs = Math.max(this.pauseMs, ...pauses.map(([, ms]) => Number(ms)));
    }
  }
}
