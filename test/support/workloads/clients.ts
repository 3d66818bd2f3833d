/** The clients of one server during a workload. */

import type { Json } from '../clients/etcd-proto.js';
import { decodeJson, encode, methodOf } from '../clients/etcd-proto.js';
import { H2Client } from '../clients/h2-client.js';
import type { Ending } from '../clients/h2-stream.js';
import { endingOf, messageReader } from '../clients/h2-stream.js';
import { resolve } from '../differential/operations.js';
import { keyAt, repeat, valueAt } from '../memory/data.js';
import { SlowLine } from '../memory/slow-line.js';
import { sleep } from '../servers/member-process.js';
import { transactionsOf } from './fill.js';
import { revisionOf, Summary } from './summary.js';
import type { Watched } from './watch-client.js';
import { WatchClient } from './watch-client.js';
import type { Action, Step, Store } from './workload.js';
import { COMPACT, indexOf, WATCH, widthOf, writes } from './workload.js';

/** A key outside the store's own. Writing it ends a step with a revision that all watchers must reach. */
const MARKER = 'a/marker';
const LEASE_TTL = 100_000;
const DELETED_AT_ONCE = 10_000;
const POLL_MS_MAX = 200;

/** A call that the workload needs for itself has failed. */
export class Refusal extends Error {}

interface Begun {
  /** Resolves when the content of all answers is decided. For most calls that is at their first byte. */
  readonly decided: Promise<unknown>;
  /** The text of a successful call is the summary of its answer. */
  readonly endings: Promise<Ending[]>;
}

export class Clients {
  /** Grows while calls and watchers get something. */
  progress = 0;
  /** Loopback address of the clients of the next actions. */
  from: string | undefined;
  readonly #endpoints: readonly string[];
  readonly #store: Store;
  /** One connection to each member, for the workload's own calls. */
  readonly #own: H2Client[];
  readonly #closables: { close(): void }[] = [];
  readonly #watchClients: WatchClient[] = [];
  #now = 1;
  #compacted = 0;
  #isClosed = false;

  constructor(endpoints: readonly string[], store: Store) {
    this.#endpoints = endpoints;
    this.#store = store;
    this.#own = endpoints.map((endpoint) => this.#kept(new H2Client(endpoint, { pace: 'fast' })));
  }

  async fill(): Promise<void> {
    await repeat(this.#store.leases, 100, (i) => this.#must('Lease/LeaseGrant', { ID: i + 1, TTL: LEASE_TTL }));
    for (const transaction of transactionsOf(this.#store)) await this.#must('KV/Txn', transaction);
  }

  /** Removes all keys, leases and history that an earlier play has left. */
  async empty(): Promise<void> {
    const { keys, keyBytes } = this.#store;
    for (let end = DELETED_AT_ONCE; end < keys; end += DELETED_AT_ONCE) {
      await this.#must('KV/DeleteRange', {
        key: keyAt(end - DELETED_AT_ONCE, keyBytes),
        range_end: keyAt(end, keyBytes),
      });
    }
    await this.#must('KV/DeleteRange', { key: '\0', range_end: '\0' });
    const listed = decodeJson(methodOf('Lease/LeaseLeases').response, await this.#must('Lease/LeaseLeases', {}));
    const leases = (listed.leases ?? []) as Json[];
    await repeat(leases.length, 100, (i) => this.#must('Lease/LeaseRevoke', leases[i] as Json));
    this.#compacted = revisionOf(await this.#must('KV/Put', { key: MARKER }));
    await this.#must(COMPACT, { revision: this.#compacted, physical: true });
  }

  /** Reads overlap freely. A write begins once the answers before it are decided, and so does whatever follows a write. */
  async play(step: Step): Promise<Ending[][]> {
    const begun: Begun[] = [];
    const stepCompacts = step.some(({ rpc }) => rpc === COMPACT);
    for (const [at, action] of step.entries()) {
      if (step.slice(0, at + 1).some(writes)) await Promise.all(begun.map(({ decided }) => decided));
      // Other clients go on writing, so a compaction also passes revisions that concern none of the watchers.
      if (action.rpc === COMPACT) await repeat(2, 1, () => this.#must('KV/Put', { key: MARKER }));
      await this.#catchUpMembers();
      begun.push(action.rpc === WATCH ? this.#watch(action) : this.#call(action, { stepCompacts }));
    }
    const endings = await Promise.all(begun.map((action) => action.endings));
    await this.#catchUpWatchers();
    return endings;
  }

  /** Returns what each watcher got since the last call. */
  takeWatched(): Watched[] {
    return this.#watchClients.flatMap((client) => client.take());
  }

  /** Ends the watchers, so that later steps cost nothing for them. */
  closeWatchers(): void {
    this.#watchClients.length = 0;
    for (const closable of this.#closables.splice(this.#own.length)) closable.close();
  }

  close(): void {
    this.#isClosed = true;
    for (const closable of this.#closables) closable.close();
  }

  #call(action: Action, { stepCompacts }: { stepCompacts: boolean }): Begun {
    const { rpc, clients, calls, atOnce, gzip, breaksAfter } = action;
    const { path, request: type } = methodOf(rpc);
    const connect = this.#connector(action);
    const endings: Ending[] = [];
    let undecided = clients * calls;
    let allDecided: (value?: unknown) => void;
    const decided = new Promise((done) => (allDecided = done));

    const runClient = async (clientIndex: number): Promise<void> => {
      let client = connect(clientIndex);
      let bytesUntilBreak = breaksAfter || Number.POSITIVE_INFINITY;
      const callOnce = async (request: Json, onFirstByte: () => void): Promise<Ending> => {
        const used = client;
        const summary = new Summary(rpc, request);
        const read = messageReader((message) => summary.add(message));
        const onData = (chunk: Buffer): void => {
          this.progress++;
          read(chunk);
          bytesUntilBreak -= chunk.length;
          if (bytesUntilBreak === Number.POSITIVE_INFINITY) onFirstByte();
          if (bytesUntilBreak > 0) return;
          bytesUntilBreak = Number.POSITIVE_INFINITY;
          client = connect(clientIndex);
          used.close();
        };
        const call = used.stream(path, {}, { gzip, onData });
        call.sendLast(encode(type, request));
        const ending = endingOf(await call.ended);
        if (client !== used) return callOnce(request, onFirstByte);
        return ending.code === 0 ? { code: 0, text: summary.toString() } : ending;
      };
      await repeat(calls, atOnce, async (callIndex) => {
        let isDecided = false;
        const decide = (): void => {
          if (!isDecided && --undecided === 0) allDecided();
          isDecided = true;
        };
        endings.push(await callOnce(requestOf(clientIndex * calls + callIndex), decide));
        this.progress++;
        decide();
      });
      client.close();
    };

    const requestOf = this.#requests(action, action.request);
    const ended = repeat(clients, clients, runClient).then(() => {
      const hasCompacted = rpc === COMPACT && endings.some(({ code }) => code === 0);
      if (hasCompacted) this.#compacted = Math.max(this.#compacted, Number(requestOf(0).revision));
      return endings;
    });
    // The next action may name the revision of this compaction.
    if (rpc === COMPACT) return { decided: ended, endings: ended };
    // On both servers, a compaction ends a RangeStream between two chunks.
    return { decided: rpc === 'KV/RangeStream' && stepCompacts ? ended : decided, endings: ended };
  }

  #watch(action: Action): Begun {
    const creation = action.request.create_request as Json | undefined;
    if (creation === undefined) {
      for (const client of this.#watchClients) client.send(action.request);
    } else {
      const connect = this.#connector(action);
      const creationOf = this.#requests(action, creation);
      for (let at = 0; at < action.clients; at++) {
        const creations = Array.from({ length: action.calls }, (_, nth) => {
          const drawn = creationOf(at * action.calls + nth);
          return drawn.watch_id === undefined ? drawn : { ...drawn, watch_id: Number(drawn.watch_id) + nth };
        });
        const onProgress = (): void => void this.progress++;
        this.#watchClients.push(new WatchClient(action, creations, () => connect(at), onProgress));
      }
    }
    const decided = this.#poll(() => this.#watchClients.every((client) => !client.awaitsAnswer));
    return { decided, endings: decided.then(() => []) };
  }

  /** Returns a function that gives the request of an action's nth call, with its short forms filled in. */
  #requests({ moves }: Action, drawn: Json): (nth: number) => Json {
    const { keys, keyBytes } = this.#store;
    const request = resolve(drawn, this.#now, this.#compacted) as Json;
    const now = this.#now;
    const oldest = Math.max(1, this.#compacted);
    const expand = (message: Json, by: number): Json => {
      const first = indexOf(message.key);
      const shift = by === 0 ? 0 : ((first + by * widthOf(message, this.#store)) % keys) - first;
      const field = (name: string, value: unknown): unknown => {
        if (Array.isArray(value)) return value.map((one) => field(name, one));
        if (typeof value === 'object') return expand(value as Json, by);
        if (!Number.isNaN(indexOf(value))) return keyAt(indexOf(value) + shift, keyBytes);
        if (name === 'value') return valueAt(by, Number(String(value).slice(1)));
        if (name === 'ID') return Number(value) + by;
        // The differential test covers compacted revisions. Here they would only waste an action.
        if (name === 'revision') return Math.max(oldest, Number(value));
        // Watchers that resume have each come to another revision.
        if (name === 'start_revision') return Math.max(oldest, Math.min(now + 1, Number(value) + (by % 20)));
        return value;
      };
      return Object.fromEntries(Object.entries(message).map(([name, value]) => [name, field(name, value)]));
    };
    return (nth) => expand(request, moves ? nth : 0);
  }

  #connector({ isSlow, windowBytes }: Action): (clientIndex: number) => H2Client {
    const line = isSlow ? this.#kept(new SlowLine()) : undefined;
    return (clientIndex) => {
      const endpoint = this.#endpoints[clientIndex % this.#endpoints.length] as string;
      return this.#kept(new H2Client(endpoint, { pace: 'fast', windowBytes, line, from: this.from }));
    };
  }

  /** After a linearizable read, a member also answers serializable reads and new watches from the newest revision. */
  async #catchUpMembers(): Promise<void> {
    const answers = await Promise.all(this.#own.map((client) => this.#must('KV/Range', { key: MARKER }, client)));
    this.#now = Math.max(...answers.map(revisionOf));
  }

  async #catchUpWatchers(): Promise<void> {
    const revision = revisionOf(await this.#must('KV/Put', { key: MARKER }));
    await this.#catchUpMembers();
    await this.#poll(() => {
      const behind = this.#watchClients.filter((client) => !client.hasReached(revision));
      for (const client of behind) client.askForProgress();
      return behind.length === 0;
    });
  }

  async #poll(isDone: () => boolean): Promise<void> {
    for (let ms = 20; !this.#isClosed && !isDone(); ms = Math.min(2 * ms, POLL_MS_MAX)) await sleep(ms);
  }

  /** @returns the answer @throws Refusal */
  async #must(rpc: string, request: Json | Buffer, client = this.#own[0] as H2Client): Promise<Buffer> {
    const { path, request: type } = methodOf(rpc);
    let answer: Buffer = Buffer.alloc(0);
    const onData = messageReader((message) => (answer = message));
    const outcome = await client.call(path, Buffer.isBuffer(request) ? request : encode(type, request), { onData });
    if (outcome !== 'OK') throw new Refusal(`${rpc}: ${outcome}`);
    this.progress++;
    return answer;
  }

  #kept<T extends { close(): void }>(closable: T): T {
    if (this.#isClosed) closable.close();
    else this.#closables.push(closable);
    return closable;
  }
}
