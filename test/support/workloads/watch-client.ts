import { crc32 } from 'node:zlib';
import type { Json } from '../clients/etcd-proto.js';
import { decodeJson, encode, methodOf } from '../clients/etcd-proto.js';
import type { H2Client } from '../clients/h2-client.js';
import type { H2Stream } from '../clients/h2-stream.js';
import { endingOf, messageReader } from '../clients/h2-stream.js';
import { revisionOf } from '../differential/answers.js';
import { Fields } from './messages.js';
import type { Action } from './workload.js';
import { WATCH } from './workload.js';

/** What one watcher got during a step. */
export interface Watched {
  readonly events: number;
  readonly checksum: number;
  readonly previousChecksum: number;
  /** Why the watcher has ended, or null while it runs. */
  readonly end: string | null;
  /** Whether a compaction passed it after it had lost its connection. That depends on timing. */
  readonly wasOvertaken: boolean;
}

type Tally = { events: number; checksum: number; previousChecksum: number };

const NOTHING: Tally = { events: 0, checksum: 0, previousChecksum: 0 };
const RPC = methodOf(WATCH);
const RESPONSE = { watchId: 2, fragment: 7, events: 11 };
const EVENT = { kv: 2, previous: 3 };
const MOD_REVISION = 3;

interface Watcher {
  readonly creation: Json;
  /** It keeps its id when it resumes, so that a request cancels the same watcher on both servers. */
  id: number;
  /** The revision from which it would resume. 0 until the server has said where a watch of the present begins. */
  next: number;
  /** The events of whole revisions, and the same with the fragments that have come since. */
  whole: Tally;
  withFragments: Tally;
  end: string | null;
  wasOvertaken: boolean;
}

/** One client's watch stream. Like etcd's Go client, it creates its watchers one after the other, and resumes them after a break. */
export class WatchClient {
  readonly #action: Action;
  readonly #connect: () => H2Client;
  readonly #onProgress: () => void;
  readonly #watchers: Watcher[];
  readonly #byId = new Map<number, Watcher>();
  /** Watchers that the current stream does not have yet. The first one has been asked for. */
  #uncreated: Watcher[] = [];
  #cancelling: Watcher | undefined;
  #stream!: H2Stream;
  #hasBroken = false;
  #isQuiet = true;
  /** The server has said that all watchers have all events up to this revision. */
  #confirmed = 0;

  constructor(action: Action, creations: readonly Json[], connect: () => H2Client, onProgress: () => void) {
    this.#action = action;
    this.#connect = connect;
    this.#onProgress = onProgress;
    this.#watchers = creations.map((creation) => {
      const next = Number(creation.start_revision ?? 0);
      const id = Number(creation.watch_id ?? 0);
      return { creation, id, next, whole: NOTHING, withFragments: NOTHING, end: null, wasOvertaken: false };
    });
    this.#open();
  }

  get awaitsAnswer(): boolean {
    return this.#uncreated.length > 0 || this.#cancelling?.end === null;
  }

  send(request: Json): void {
    const cancel = request.cancel_request as Json | undefined;
    if (cancel) this.#cancelling = this.#byId.get(Number(cancel.watch_id));
    this.#stream.send(encode(RPC.request, request));
  }

  hasReached(revision: number): boolean {
    return !this.awaitsAnswer && (this.#byId.size === 0 || this.#confirmed >= revision);
  }

  /** Asks for progress, unless responses are still coming. A server ignores the request while a watcher is behind. */
  askForProgress(): void {
    if (this.#isQuiet && !this.awaitsAnswer) this.send({ progress_request: {} });
    this.#isQuiet = true;
  }

  /** Returns what each watcher got since the last call. */
  take(): Watched[] {
    return this.#watchers.map((watcher) => {
      const { whole, end, wasOvertaken } = watcher;
      watcher.whole = NOTHING;
      watcher.withFragments = NOTHING;
      return { ...whole, end, wasOvertaken };
    });
  }

  #open(): void {
    const { gzip, breaksAfter } = this.#action;
    const client = this.#connect();
    const read = messageReader((message) => this.#take(message));
    let received = 0;
    const onData = (chunk: Buffer): void => {
      if (this.#stream !== stream) return;
      read(chunk);
      received += chunk.length;
      // If a request were lost with the connection, the two servers would get different requests.
      if (breaksAfter === 0 || received < breaksAfter || this.#hasBroken || this.awaitsAnswer) return;
      this.#hasBroken = true;
      this.#open();
      client.close();
    };
    const stream = client.stream(RPC.path, {}, { gzip, onData });
    void stream.ended.then(endingOf).then(({ text }) => {
      if (this.#stream !== stream) return;
      for (const watcher of this.#watchers) watcher.end ??= `the stream has ended: ${text}`;
      this.#uncreated = [];
      this.#byId.clear();
    });
    this.#stream = stream;
    this.#byId.clear();
    this.#uncreated = this.#watchers.filter(({ end }) => end === null);
    this.#createNext();
  }

  #createNext(): void {
    const [watcher] = this.#uncreated;
    if (watcher === undefined) return;
    watcher.withFragments = watcher.whole;
    this.send({ create_request: { ...watcher.creation, watch_id: watcher.id, start_revision: watcher.next } });
  }

  #take(message: Buffer): void {
    if (new Fields(message).find(RESPONSE.events)) this.#takeEvents(message);
    else this.#takeNotice(decodeJson(RPC.response, message));
  }

  #takeNotice(response: Json): void {
    const id = Number(response.watch_id ?? 0);
    if (response.created) this.#created(id, response);
    if (response.canceled) this.#canceled(id, response);
    const isProgressOfAll = id === -1 && !response.created && !response.canceled;
    if (!isProgressOfAll || this.awaitsAnswer) return;
    this.#confirmed = revisionOf(response);
    for (const watcher of this.#byId.values()) watcher.next = Math.max(watcher.next, this.#confirmed + 1);
  }

  #created(id: number, response: Json): void {
    const watcher = this.#uncreated.shift();
    if (watcher === undefined) return;
    this.#onProgress();
    watcher.next ||= revisionOf(response) + 1;
    watcher.id = id;
    this.#byId.set(id, watcher);
    this.#createNext();
  }

  #canceled(id: number, { compact_revision, cancel_reason }: Json): void {
    const watcher = this.#byId.get(id);
    if (watcher === undefined) return;
    this.#byId.delete(id);
    if (compact_revision === undefined) {
      watcher.end = `cancelled: ${cancel_reason ?? 'on request'}`;
      return;
    }
    watcher.end = `cancelled: compacted at ${compact_revision}`;
    watcher.wasOvertaken = this.#hasBroken;
    // etcd reports no progress on a stream until the client has also cancelled such a watcher.
    this.send({ cancel_request: { watch_id: id } });
  }

  #takeEvents(message: Buffer): void {
    this.#isQuiet = false;
    this.#onProgress();
    const watcher = this.#byId.get(new Fields(message).numberOf(RESPONSE.watchId));
    if (watcher === undefined) return;
    const tally = { ...watcher.withFragments };
    let last = new Fields(message, 0, 0);
    for (const response = new Fields(message); response.find(RESPONSE.events); tally.events++) {
      const previous = response.inner();
      const hasPrevious = previous.find(EVENT.previous);
      tally.checksum = crc32(response.content(hasPrevious ? previous.tagAt : response.end), tally.checksum);
      if (hasPrevious) tally.previousChecksum = crc32(previous.content(), tally.previousChecksum);
      last = response.inner();
    }
    watcher.withFragments = tally;
    if (new Fields(message).numberOf(RESPONSE.fragment) === 1) return;
    watcher.whole = tally;
    if (last.find(EVENT.kv)) watcher.next = last.inner().numberOf(MOD_REVISION) + 1;
  }
}
