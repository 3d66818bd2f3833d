import type { Rng } from '../../../base/util/rng.js';
import type { WatchCreateRequest } from '../../../base/wire/index.js';
import { decodeEventField, EventType, FilterType } from '../../../base/wire/index.js';
import type { LargeRows, WatchPart } from '../../../store/mvcc/types.js';
import type { SimTimer } from '../../env/engine.js';
import type { SimNode } from '../../env/node.js';
import type { WatchBatch, WatchRecord } from '../../history/index.js';
import { tombstone } from '../../history/model.js';
import { borderEnd, borderRevision, wantsBorder } from './borders.js';
import { kvOfKeyValue } from './requests.js';
import type { Workload } from './workload.js';
import { pickNode } from './workload.js';

interface Stream {
  create(req: WatchCreateRequest): void;
  progress(): void;
  resume(): void;
  close(): void;
}

/** Longest pause of a slow reader, in µs. */
const STOP_US_MAX = 15_000_000;

/**
 * A watcher on its own stream. It starts at the current or an old revision, reads fast or slowly, and resumes at
 * another member after its last seen revision if its member crashes or is unreachable.
 */
export class WatchClient {
  readonly #work: Workload;
  readonly #name: string;
  readonly #rng: Rng;
  readonly #key: string;
  readonly #rangeEnd: string;
  readonly #prev: boolean;
  readonly #filter: number | null;
  readonly #slow: boolean;
  readonly #patient: boolean;
  /** Whether it never changes its member without a reason. */
  readonly #stays: boolean;
  readonly #fragment: boolean;
  readonly records: WatchRecord[] = [];
  #node: SimNode;
  /** Process number of the node when the stream was opened. */
  #life = 0;
  #stream: Stream | null = null;
  /** Number of the current connection. Callbacks of earlier ones are ignored. */
  #epoch = 0;
  #record: WatchRecord | null = null;
  /** First revision not seen yet; 0 for the current one. */
  #next: number;
  /** Number of parts that were sent and not processed yet. */
  #waiting = 0;
  #lastAt = 0;
  /** Large revision that is being read, and the parts that the member has sent behind it. */
  #large: LargeRows | null = null;
  #held: WatchPart[] = [];
  #silence: SimTimer | null = null;

  constructor(work: Workload, name: string, rng: Rng) {
    this.#work = work;
    this.#name = name;
    this.#rng = rng;
    this.#node = pickNode(work, rng);
    const { keys } = work.options;
    const from = `k${String(rng.below(keys)).padStart(3, '0')}`;
    const kind = rng.below(4);
    this.#key = kind === 0 ? '\0' : from;
    this.#rangeEnd = kind === 0 ? '\0' : kind === 1 ? '' : `${from.slice(0, rng.between(1, 3))}~`;
    if (kind > 1 && wantsBorder(work, rng)) this.#rangeEnd = borderEnd(from, rng);
    this.#prev = rng.chance(1, 3);
    this.#filter = rng.pick([null, null, null, FilterType.NOPUT, FilterType.NODELETE]);
    this.#slow = rng.chance(1, 3);
    this.#patient = rng.chance(1, 2);
    this.#stays = rng.chance(1, 3);
    this.#fragment = rng.chance(1, 3);
    this.#next = rng.chance(1, 2) ? 0 : 1;
  }

  start(): void {
    this.#work.port.later(this.#rng.below(3_000_000), () => {
      // A watch that starts beyond the last revision would get no progress notification at the end.
      if (wantsBorder(this.#work, this.#rng))
        this.#next = Math.min(borderRevision(this.#work, this.#rng), this.#work.seenRevision);
      this.#connect();
    });
  }

  /** Whether it has received everything up to this revision. */
  hasSeen(revision: number): boolean {
    return this.#stream !== null && this.#record !== null && this.#next > revision;
  }

  /** Describes its state for a report. */
  where(): string {
    const state = this.#stream === null ? 'without a stream' : this.#record === null ? 'not created' : 'created';
    return `${this.#name} at ${this.#node.name} (${state}) goes on with ${this.#next}`;
  }

  /** Requests a progress notification, which arrives after all pending events. */
  askProgress(): void {
    const epoch = this.#epoch;
    this.#enter(epoch, () => this.#stream?.progress());
  }

  /** Declares that the last record must be complete up to `revision`. */
  finish(revision: number): void {
    if (this.#record !== null && this.#stream !== null) this.#record.complete = revision;
  }

  /** Closes the old stream at the member, after this client has moved on. */
  #leave(stream: Stream): void {
    const node = this.#node;
    const life = this.#life;
    const large = this.#large;
    const close = (): void => {
      stream.close();
      large?.close();
    };
    this.#work.port.later(this.#work.port.delayUs(), () => {
      if (node.lives === life) node.enter(close);
    });
  }

  #enter(epoch: number, fn: () => void): void {
    const node = this.#node;
    const life = this.#life;
    this.#work.port.later(this.#work.port.delayUs(), () => {
      if (epoch === this.#epoch && node.lives === life) node.enter(fn);
    });
  }

  #connect(): void {
    const { port } = this.#work;
    this.#epoch++;
    const epoch = this.#epoch;
    this.#stream = null;
    this.#record = null;
    this.#waiting = 0;
    this.#large = null;
    this.#held = [];
    this.#node = pickNode(this.#work, this.#rng, this.#rng.chance(1, 2) ? this.#node : null);
    const node = this.#node;
    this.#listen(epoch);
    port.later(port.delayUs(), () => {
      if (epoch !== this.#epoch || !port.reachable(node) || port.loses(node)) return;
      this.#life = node.lives;
      node.enter((member) => {
        if (epoch !== this.#epoch) return;
        const stream = member.watch.openStream(
          { delivery: 'streamed', send: (part) => this.#sent(epoch, part) },
          { progressIntervalMs: 200 + (epoch % 5) * 500 },
        );
        this.#stream = stream;
        stream.create({
          key: this.#key,
          rangeEnd: this.#rangeEnd,
          startRevision: this.#next,
          progressNotify: true,
          filters: this.#filter === null ? [] : [this.#filter as 0 | 1],
          prevKv: this.#prev,
          watchId: 0,
          fragment: this.#fragment,
        } as WatchCreateRequest);
        if (this.#rng.chance(1, 4)) stream.progress();
      });
    });
  }

  /** Called within the member when it sends a part. */
  #sent(epoch: number, part: WatchPart): boolean {
    const { port } = this.#work;
    if (epoch !== this.#epoch) {
      part.large?.close();
      return true;
    }
    if (this.#large !== null) {
      this.#held.push(part);
      return false;
    }
    if (part.large !== null) {
      this.#large = part.large;
      this.#readLarge(epoch, { ...part, fragment: false, large: null }, part.large);
      return false;
    }
    this.#waiting++;
    // Pause only once for a response in many parts.
    const paced = this.#slow && !this.#work.stopping && this.#lastAt < port.now + STOP_US_MAX;
    const pace = paced ? this.#pace() : 0;
    const at = Math.max(port.now + port.delayUs(), this.#lastAt + 1) + pace;
    this.#lastAt = at;
    const compacted = this.#work.compactRevision();
    port.later(at - port.now, () => this.#arrives(epoch, part, compacted));
    return this.#waiting < (this.#slow ? 2 : 64);
  }

  /** Reads a large revision piece by piece, and then takes it as one response. @param part has the events so far */
  #readLarge(epoch: number, part: WatchPart, large: LargeRows): void {
    large.next((err, piece) => {
      // Only a member that stops fails such a read, and the connection then ends too.
      if (err !== null || epoch !== this.#epoch) return;
      const events = [...part.events, ...piece];
      const eventBytes = events.reduce((sum, { length }) => sum + length, 0);
      const longer = { ...part, events, eventBytes };
      if (eventBytes < (large.sizes[0] as number))
        return this.#enter(epoch, () => this.#readLarge(epoch, longer, large));
      large.close();
      this.#large = null;
      for (const whole of [longer, ...this.#held.splice(0)]) this.#sent(epoch, whole);
    });
  }

  /** Draws the µs until a slow client reads the next part. Some pause for long. */
  #pace(): number {
    return this.#rng.chance(1, 12) ? this.#rng.between(1_000_000, STOP_US_MAX) : this.#rng.below(200_000);
  }

  #arrives(epoch: number, part: WatchPart, compacted: number): void {
    if (epoch !== this.#epoch) return;
    if (this.#work.port.loses(this.#node)) return this.#reconnect(epoch);
    this.#waiting--;
    if (this.#waiting === 0) this.#enter(epoch, () => this.#large === null && this.#stream?.resume());
    this.#listen(epoch);
    this.#take(part, compacted);
    if (part.events.length > 0 && this.#rng.chance(1, 20)) this.askProgress();
    if (!this.#work.stopping && !this.#stays && this.#rng.chance(1, 150)) this.#reconnect(epoch);
  }

  #take(part: WatchPart, compacted: number): void {
    this.#work.seenRevision = Math.max(this.#work.seenRevision, part.revision);
    if (part.created) {
      const start = this.#next === 0 ? part.revision + 1 : this.#next;
      this.#next = start;
      this.#record = this.#newRecord(start);
      this.records.push(this.#record);
      this.#work.history.watches.push(this.#record);
      return;
    }
    if (part.canceled) {
      // After a compaction the rest is available from the compact revision on.
      this.#next = Math.max(this.#next, part.compactRevision);
      return this.#reconnect(this.#epoch);
    }
    const batch = batchOf(part, compacted);
    this.#record?.batches.push({ ...batch, at: this.#work.port.now });
    const last = batch.events.at(-1);
    // The events of a revision are never split, so the next revision is due after them. A progress notification means
    // the same.
    if (!part.fragment) this.#next = Math.max(this.#next, (last?.kv.mod ?? part.revision) + 1);
  }

  #newRecord(start: number): WatchRecord {
    return {
      name: `${this.#name}/${this.#epoch} at ${this.#node.name}`,
      key: this.#key,
      rangeEnd: this.#rangeEnd,
      start,
      prev: this.#prev,
      noPut: this.#filter === FilterType.NOPUT,
      noDelete: this.#filter === FilterType.NODELETE,
      batches: [],
      complete: 0,
      at: this.#work.port.now,
    };
  }

  /** Restarts the timeout after which a silent member counts as unreachable, unless this client is patient. */
  #listen(epoch: number): void {
    const { port } = this.#work;
    if (this.#silence !== null) this.#work.cluster.engine.cancel(this.#silence);
    this.#silence = port.later(4_000_000, () => {
      // Patient clients keep waiting, and so do all at the end, when there are no more faults.
      const waits = this.#stream !== null && (this.#patient || this.#work.stopping);
      if (waits && epoch === this.#epoch) this.#listen(epoch);
      else this.#reconnect(epoch);
    });
  }

  #reconnect(epoch: number): void {
    if (epoch !== this.#epoch) return;
    const stream = this.#stream;
    if (stream !== null) this.#leave(stream);
    // If the member ends before the new connection, do not reconnect twice.
    const leaving = ++this.#epoch;
    this.#stream = null;
    this.#work.port.later(this.#work.port.delayUs(), () => {
      if (leaving === this.#epoch) this.#connect();
    });
  }

  ended(node: SimNode): void {
    // Before the first connection there is none to reset.
    if (node !== this.#node || this.#epoch === 0) return;
    const epoch = this.#epoch;
    this.#stream = null;
    this.#work.port.later(this.#work.port.delayUs(), () => this.#reconnect(epoch));
  }
}

function batchOf(part: WatchPart, compacted: number): WatchBatch {
  const events = part.events.map((bytes) => {
    const { type, kv, prevKv } = decodeEventField(bytes);
    if (kv === null) throw new Error('a watch event without a key');
    const prev = prevKv === null ? null : kvOfKeyValue(prevKv);
    if (type === EventType.DELETE) {
      return { type: 'delete' as const, kv: tombstone(kv.key, kv.modRevision), prev };
    }
    return { type: 'put' as const, kv: kvOfKeyValue(kv), prev };
  });
  return { revision: part.revision, events, fragment: part.fragment, compacted };
}
