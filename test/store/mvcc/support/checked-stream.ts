import type { WatchCreateRequest, WatchId } from '../../../../src/base/wire/index.js';
import type { MvccStore, WatchPart, WatchStream } from '../../../../src/store/mvcc/index.js';
import type { SocketOptions } from './socket.js';
import { Socket } from './socket.js';
import type { Twin, TwinEvent } from './twin.js';
import { inRange } from './twin.js';
import type { PlainEvent } from './watch-log.js';
import { assertThat, plainEvent } from './watch-log.js';

/** Compares the events of one watcher with those that the model expects. Throws at the first difference. */
class Expectation {
  readonly req: WatchCreateRequest;
  /** Next revision that the watcher may receive. */
  next: number;
  ended = false;
  /** Revisions of the compactions that may take events from this watcher. */
  readonly compactions: Set<number>;

  constructor(req: WatchCreateRequest, next: number, compactRev: number) {
    this.req = req;
    this.next = next;
    this.compactions = new Set([compactRev]);
  }

  wanted(event: TwinEvent): boolean {
    if (event.mod < this.next || !inRange(event.key, this.req.key, this.req.rangeEnd)) return false;
    return !this.req.filters.includes(event.kv === null ? 1 : 0);
  }

  /** The first revision from `next` on that has something for it. */
  nextWith(twin: Twin): { rev: number; events: TwinEvent[] } | null {
    for (let rev = this.next; rev <= twin.rev; rev++) {
      const events = (twin.events.get(rev) ?? []).filter((event) => this.wanted(event));
      if (events.length > 0) return { rev, events };
    }
    return null;
  }

  /** Takes the next revision with events. @returns each list of events that would be right for it */
  take(twin: Twin, headerRevision: number): PlainEvent[][] {
    const wanted = this.nextWith(twin);
    assertThat(wanted !== null, 'expected no further event');
    assertThat(wanted.rev <= headerRevision, () => `header revision ${headerRevision} below event ${wanted.rev}`);
    this.next = wanted.rev + 1;
    const whole = wanted.events.map((event) => plainOf(event, this.req));
    if (!this.compactions.has(wanted.rev)) return [whole];
    return [whole, wanted.events.filter((event) => isLastOfKey(event, twin)).map((event) => plainOf(event, {}))];
  }

  /** Passes the compact revision if a compaction may have left nothing of it that the watcher wants. */
  skipEmptied(twin: Twin, isUnseen: (revision: number) => boolean): void {
    const wanted = this.nextWith(twin);
    if (wanted === null || !this.compactions.has(wanted.rev) || !isUnseen(wanted.rev)) return;
    if (!wanted.events.some((event) => isLastOfKey(event, twin))) this.next = wanted.rev + 1;
  }

  /** Checks that no event up to this revision is still to come. */
  mustHave(twin: Twin, revision: number, what: string): void {
    this.skipEmptied(twin, (emptied) => emptied <= revision);
    const lacking = this.nextWith(twin);
    assertThat(
      lacking === null || lacking.rev > revision,
      () =>
        `${nameOf(this.req)} lacks the event of ${JSON.stringify(lacking?.events[0]?.key)} at revision ${lacking?.rev} (${what} ${revision})`,
    );
  }
}

function nameOf({ key, rangeEnd }: WatchCreateRequest): string {
  return `the watch of ${JSON.stringify(key)}${rangeEnd === '' ? '' : ` up to ${JSON.stringify(rangeEnd)}`}`;
}

/** Of its own revision a compaction leaves only the last change of each key. */
function isLastOfKey(event: TwinEvent, twin: Twin): boolean {
  return twin.events.get(event.mod)?.findLast(({ key }) => key === event.key) === event;
}

function plainOf({ key, mod, kv, prev }: TwinEvent, { prevKv = false }: { prevKv?: boolean }): PlainEvent {
  const type = kv === null ? 'delete' : 'put';
  return { type, key, mod, value: kv?.value ?? '', prev: prevKv ? (prev?.value ?? null) : null };
}

function mustBeOneOf(right: readonly PlainEvent[][], got: readonly PlainEvent[]): void {
  const isRight = right.some((events) => JSON.stringify(events) === JSON.stringify(got));
  assertThat(isRight, () => `expected ${JSON.stringify(right[0])}, got ${JSON.stringify(got)}`);
}

/** A watch stream with its expectations: every part is checked when it comes. */
export class CheckedStream {
  readonly sink: Socket;
  readonly stream: WatchStream;
  readonly #expected = new Map<WatchId, Expectation>();
  readonly #taken = new Set<WatchId>();
  #pending: Expectation | null = null;
  #created: WatchPart[] = [];
  readonly #twin: () => Twin;
  readonly #store: () => MvccStore;
  /** Revision of the store at the first progress request since the last response. */
  #askedAt: number | null = null;
  /** Fragments of a response that is not complete. */
  #fragments: Buffer[] = [];

  constructor(store: () => MvccStore, twin: () => Twin, socket: SocketOptions) {
    this.#store = store;
    this.#twin = twin;
    this.sink = new Socket(store().watch, socket);
    this.stream = this.sink.stream;
    this.sink.onPart = (part) => {
      try {
        this.#check(part);
      } catch (cause) {
        throw new Error(`${this.#describe(part)}\n  failed check: ${(cause as Error).message}`, { cause });
      }
    };
  }

  #describe({ watchId, events, revision, canceled, compactRevision, large }: WatchPart): string {
    const req = this.#expected.get(watchId)?.req;
    const changes = events
      .map(plainEvent)
      .map(({ type, key, mod }) => `${type} of ${JSON.stringify(key)} at revision ${mod}`);
    const otherwise = `${large === null ? 'progress up to' : 'the events of'} revision ${revision}`;
    const seen = canceled
      ? `a cancellation with the compact revision ${compactRevision}`
      : changes.join(', ') || otherwise;
    return `${req === undefined ? 'a watch stream' : nameOf(req)} gets a wrong response\n  seen: ${seen}`;
  }

  create(req: WatchCreateRequest): void {
    const before = this.stream.watcherCount;
    const { currentRev, compactRev } = this.#store();
    this.#created = [];
    const next = req.startRevision === 0 ? currentRev + 1 : req.startRevision;
    this.#pending = new Expectation(req, next, compactRev);
    this.stream.create(req);
    const part = this.#created[0];
    assertThat(this.#created.length === 1 && part !== undefined, 'one created response');
    assertThat(part.revision === currentRev, 'created at the current revision');
    const empty = req.rangeEnd !== '' && req.rangeEnd !== '\0' && req.key >= req.rangeEnd;
    const refused = req.startRevision < 0 || empty || (req.watchId !== 0 && this.#taken.has(req.watchId));
    assertThat(part.canceled === refused, `create ${refused ? 'is' : 'is not'} refused`);
    if (refused) {
      assertThat(part.watchId === -1 && this.stream.watcherCount === before, 'a refused create leaves nothing');
      return;
    }
    this.#taken.add(part.watchId);
    const expectation = this.#expected.get(part.watchId)!;
    if (next < compactRev) assertThat(expectation.ended, 'a watch below the compact revision ends at once');
  }

  cancel(id: WatchId): void {
    const known = this.#taken.delete(id);
    const before = this.sink.parts.length;
    this.stream.cancel(id);
    assertThat(this.sink.parts.length === before + (known ? 1 : 0), 'a cancel of a known id is answered once');
    this.#expected.delete(id);
  }

  /** Allows the compaction at this revision to take events from the watchers that exist now. */
  mayLoseTo(compactRev: number): void {
    for (const expectation of this.#expected.values()) expectation.compactions.add(compactRev);
  }

  progress(): void {
    this.#askedAt ??= this.#store().currentRev;
    this.stream.progress();
  }

  get ids(): WatchId[] {
    return [...this.#taken];
  }

  /** Checks that every watcher has all events up to the store's revision. */
  checkComplete(): void {
    const rev = this.#store().currentRev;
    assertThat(!this.sink.isInMessage, 'a large revision was not sent whole');
    for (const expectation of this.#expected.values())
      if (!expectation.ended) expectation.mustHave(this.#twin(), rev, 'at rest at');
  }

  #check(part: WatchPart): void {
    const twin = this.#twin();
    if (part.created) {
      this.#created.push(part);
      if (!part.canceled) {
        assertThat(!this.#expected.has(part.watchId) && this.#pending !== null, 'a fresh id');
        this.#expected.set(part.watchId, this.#pending!);
        this.#pending = null;
      }
      return;
    }
    if (part.watchId === -1) {
      // Progress: everything up to its revision has been sent on this stream (W7).
      assertThat(part.events.length === 0 && part.revision <= this.#store().currentRev, 'progress without events');
      assertThat(part.revision >= (this.#askedAt ?? part.revision), 'progress at the revision of its request or later');
      if (part.revision === this.#store().currentRev) this.#askedAt = null;
      for (const expectation of this.#expected.values()) {
        assertThat(!expectation.ended, 'no progress with an ended watcher');
        expectation.mustHave(twin, part.revision, 'progress');
        assertThat(part.revision >= expectation.req.startRevision, 'progress below a start revision');
      }
      return;
    }
    const expectation = this.#expected.get(part.watchId);
    if (part.canceled) {
      if (part.compactRevision === 0) return;
      assertThat(expectation !== undefined && !expectation.ended, 'a compaction ends a living watcher');
      assertThat(
        part.compactRevision === this.#store().compactRev && part.revision === 0,
        'compacted: header revision 0',
      );
      assertThat(
        expectation.next < Math.max(...expectation.compactions),
        `expected the watch to go on from revision ${expectation.next}`,
      );
      expectation.ended = true;
      return;
    }
    assertThat(
      expectation !== undefined && !expectation.ended,
      () => `events for watcher ${part.watchId}, which has ended`,
    );
    if (part.large !== null) {
      expectation.skipEmptied(twin, (revision) => revision < part.revision);
      const right = expectation.take(twin, part.revision);
      this.sink.onMessageEnd = (events) => mustBeOneOf(right, events.map(plainEvent));
      return;
    }
    if (part.events.length === 0) return expectation.mustHave(twin, part.revision, 'a progress notification');
    if (part.fragment || this.#fragments.length > 0) {
      assertThat(expectation.req.fragment, 'fragments only where asked for');
      this.#fragments.push(...part.events);
      if (part.fragment) return;
    }
    const events = this.#fragments.length > 0 ? this.#fragments : part.events;
    this.#fragments = [];
    const plain = events.map(plainEvent);
    for (const mod of new Set(plain.map(({ mod }) => mod))) {
      expectation.skipEmptied(twin, (revision) => revision < mod);
      mustBeOneOf(
        expectation.take(twin, part.revision),
        plain.filter((event) => event.mod === mod),
      );
    }
    const isOrdered = plain.every(({ mod }, i) => mod >= (plain[i - 1]?.mod ?? 0));
    assertThat(isOrdered, 'the revisions of a response ascend');
    expectation.mustHave(twin, part.revision, 'a header of');
  }
}
