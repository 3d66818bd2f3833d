import { signal } from '@preact/signals';
import type { Bytes } from '../api/bytes.js';
import { toBase64 } from '../api/bytes.js';
import { callMember, currentMember, isUnavailable, leave, read } from '../api/call.js';
import type { Entry } from '../api/kv.js';
import { rangeOf } from '../api/kv.js';
import type { RangeAnswer } from '../api/messages.js';
import type { Change } from '../api/watch.js';
import { pause, watch } from '../api/watch.js';
import type { ChangeRow } from './change-log.js';
import { ChangeLog } from './change-log.js';
import type { TreeRow } from './key-prefixes.js';
import { rowsOf, SEPARATORS } from './key-prefixes.js';
import { KeySnapshot, PAGE_KEYS, Wanted } from './key-snapshot.js';

/** Keys below a prefix, or one key. */
export interface Selection {
  readonly kind: 'below' | 'key';
  readonly bytes: Bytes;
}

/** Everything that the views show of the keys. All of it was true at `revision`. */
export interface Shown {
  /** 0 if nothing is loaded. */
  readonly revision: number;
  readonly state: 'connecting' | 'live' | 'waiting' | 'denied';
  /** Says why the state is 'waiting'. */
  readonly error: string;
  readonly rows: readonly TreeRow[];
  /** The keys that views hold, once they are loaded. Null stands for a key that does not exist. */
  readonly entries: ReadonlyMap<Bytes, Entry | null>;
  /** The last changes below the selected prefix, the newest first. */
  readonly changes: readonly ChangeRow[];
}

export interface ModelOptions {
  readonly separator?: string;
  /** The time between two confirmations, and before another attempt. Default: a second. */
  readonly beatMs?: number;
  readonly pageKeys?: number;
}

/** Time in which a quorum must confirm a read. */
const QUORUM_MS = 3000;
/** A watch that lags for so many confirmations is given up. */
const LAGGING_MAX = 10;
/** Children that are loaded ahead of the user's scrolling. */
const CHILDREN_AHEAD = 50;

/** Ends an attempt that has missed changes. The next attempt starts at once. */
class Gap extends Error {}

/** The state of one attempt to follow the store: a snapshot, and the watch that keeps it current. */
interface Attempt {
  readonly snapshot: KeySnapshot;
  readonly origin: string;
  readonly end: AbortSignal;
  /** The changes that the watch has brought and that wait for a read to end. */
  waiting: Change[];
  isWatching: boolean;
}

/** Follows a range of keys. After any interruption it reads a new snapshot, and shows the old one until then, but not as live. */
export class KeyModel {
  readonly range: Selection;
  readonly shown = signal<Shown>({
    revision: 0,
    state: 'connecting',
    error: '',
    rows: [],
    entries: new Map(),
    changes: [],
  });
  readonly #options: Required<ModelOptions>;
  readonly #wanted = new Wanted();
  readonly #log = new ChangeLog();
  #snapshot: KeySnapshot | null = null;
  #status: Pick<Shown, 'state' | 'error'> = { state: 'connecting', error: '' };
  #wake = (): void => {};
  #throttle: 'open' | 'closed' | 'due' = 'open';

  constructor(range: Selection, { separator = '/', beatMs = 1000, pageKeys = PAGE_KEYS }: ModelOptions = {}) {
    this.range = range;
    this.#options = { separator, beatMs, pageKeys };
  }

  get separator(): string {
    return this.#snapshot?.root?.separator ?? this.#options.separator;
  }

  /** Opens the prefixes that lead to the selection, and lists the changes below it if it is a prefix. */
  select({ kind, bytes }: Selection): void {
    this.#wanted.changesBelow = kind === 'below' ? bytes : null;
    for (let length = 2; length < bytes.length; length++) {
      if (SEPARATORS.includes(bytes.charAt(length - 1))) this.#open(bytes.slice(0, length));
    }
    this.#ask();
  }

  setOpen(prefix: Bytes, isOpen: boolean): void {
    if (isOpen) this.#open(prefix);
    else this.#wanted.opened.delete(prefix);
    this.#ask();
  }

  #open(prefix: Bytes): void {
    this.#wanted.opened.add(prefix);
    if (!this.#wanted.children.has(prefix)) this.#wanted.children.set(prefix, 1);
  }

  /** Loads children for a row of the kind 'rest'. */
  loadRest({ place, count }: TreeRow): void {
    this.#wanted.children.set(place, (count ?? 0) + CHILDREN_AHEAD);
    this.#wake();
  }

  /** Counts the keys of a prefix. @returns a function that takes the request back */
  count(prefix: Bytes): () => void {
    return this.#want(this.#wanted.counts, prefix);
  }

  /** Keeps a key of the range in `entries`. @returns a function that lets it go */
  hold(key: Bytes): () => void {
    return this.#want(this.#wanted.keys, key);
  }

  #want(views: Map<Bytes, number>, place: Bytes): () => void {
    views.set(place, (views.get(place) ?? 0) + 1);
    this.#wake();
    return () => {
      const left = (views.get(place) ?? 0) - 1;
      if (left > 0) views.set(place, left);
      else views.delete(place);
    };
  }

  #ask(): void {
    this.#wake();
    this.#publish();
  }

  /** Follows the store until the returned function is called. It may be started again then. */
  start(): () => void {
    const end = new AbortController();
    void this.#run(end.signal);
    return () => {
      end.abort();
      if (this.#status.state === 'live') this.#setStatus('connecting');
    };
  }

  async #run(end: AbortSignal): Promise<void> {
    while (!end.aborted) {
      const attempt = new AbortController();
      const abort = (): void => attempt.abort();
      end.addEventListener('abort', abort);
      const err = await this.#attempt(attempt.signal).catch((err: Error) => err);
      end.removeEventListener('abort', abort);
      abort();
      if (end.aborted) return;
      const isGap = err instanceof Gap || /compacted/.test(err.message);
      if (isGap) this.#setStatus('connecting');
      else if (/permission denied/.test(err.message)) {
        this.#snapshot = null;
        this.#log.restart(0);
        this.#setStatus('denied');
      } else this.#setStatus('waiting', isUnavailable(err) ? 'No quorum responds.' : err.message);
      await pause(this.#options.beatMs / (isGap ? 10 : 1));
    }
  }

  async #attempt(end: AbortSignal): Promise<never> {
    const { kind, bytes } = this.range;
    // The first try leaves a silent member soon. Later tries have the patience that a slow network needs.
    const ms = this.#status.state === 'waiting' ? undefined : QUORUM_MS;
    const revision = revisionOf(await read<RangeAnswer>('kv/range', this.#probe(), ms));
    end.throwIfAborted();
    const snapshot = new KeySnapshot(revision, this.#wanted, this.#options.pageKeys);
    if (kind === 'below') await snapshot.loadTree(bytes, this.separator, this.#snapshot?.root ?? null);
    while (!end.aborted && (await snapshot.loadEntries()));
    end.throwIfAborted();
    this.#snapshot = snapshot;
    if (kind === 'below') this.#log.resume(revision);
    else this.#log.restart(revision + 1);
    this.#setStatus('connecting');
    this.#publish();
    const attempt: Attempt = { snapshot, origin: currentMember(), end, waiting: [], isWatching: false };
    return new Promise((_, fail) => {
      const accepted = new Promise<void>((resolve) => void this.#follow(attempt, resolve).catch(fail));
      this.#work(attempt).catch(fail);
      this.#confirm(attempt, accepted).catch(fail);
    });
  }

  /** The cheapest linearizable read that a user of the range may make. */
  #probe(): object {
    return { key: toBase64(this.range.bytes || '\0'), count_only: true };
  }

  async #follow(attempt: Attempt, onAccepted: () => void): Promise<never> {
    const { kind, bytes } = this.range;
    const range = kind === 'below' ? rangeOf(bytes) : { key: toBase64(bytes) };
    for (let next = this.#log.next; ; ) {
      next = await watch(attempt.origin, { ...range, start_revision: next }, attempt.end, (changes) => {
        attempt.isWatching = true;
        onAccepted();
        for (const change of changes) attempt.waiting.push(change);
        this.#wake();
      });
      if (next > attempt.snapshot.revision) throw new Gap();
      // The compaction took only changes that the snapshot has already, and that the log wanted to look back at.
      attempt.waiting = [];
      this.#log.restart(next);
      this.#publishSoon();
    }
  }

  /** Takes turns between the changes and the reads, so that neither can hold up the other for long. */
  async #work(attempt: Attempt): Promise<never> {
    const { snapshot, end } = attempt;
    const since = snapshot.revision;
    for (;;) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      const changes = attempt.waiting.splice(0);
      await snapshot.advance(changes);
      // The log follows the snapshot also in an attempt that has just ended, until another attempt has taken over.
      if (this.#snapshot === snapshot) this.#log.add(changes, since);
      end.throwIfAborted();
      if (changes.length > 0) this.#publishSoon();
      const hasLoaded = await snapshot.loadMore();
      end.throwIfAborted();
      if (hasLoaded) this.#publishSoon();
      else await woken;
      end.throwIfAborted();
    }
  }

  /** A member without a quorum keeps its watches open and silent. Only a linearizable read shows that it is current. */
  async #confirm(attempt: Attempt, accepted: Promise<void>): Promise<never> {
    const { snapshot, origin, end } = attempt;
    const { beatMs } = this.#options;
    const isWholeStore = this.range.bytes === '';
    for (let due = 0, lagging = 0; ; ) {
      const answer = await callMember<RangeAnswer>(origin, 'kv/range', this.#probe(), QUORUM_MS).catch((err: Error) => {
        if (isUnavailable(err)) leave(origin);
        throw err;
      });
      end.throwIfAborted();
      const isCurrent = attempt.isWatching && snapshot.revision >= due;
      if (isCurrent) this.#setStatus('live');
      else if (attempt.isWatching) this.#setStatus('waiting', 'The page is catching up.');
      lagging = isCurrent ? 0 : lagging + 1;
      if (lagging > LAGGING_MAX) throw new Gap();
      // Each revision changes the whole store. Of a smaller range, only the changes that have arrived are known.
      due = isWholeStore ? revisionOf(answer) : (attempt.waiting.at(-1)?.entry.modRevision ?? snapshot.revision);
      await (attempt.isWatching ? pause(beatMs) : Promise.race([pause(beatMs), accepted]));
      end.throwIfAborted();
    }
  }

  #setStatus(state: Shown['state'], error = ''): void {
    if (state === this.#status.state && error === this.#status.error) return;
    this.#status = { state, error };
    this.#publish();
  }

  /** Publishes at once, but at most ten times in a beat. */
  #publishSoon(): void {
    if (this.#throttle !== 'open') {
      this.#throttle = 'due';
      return;
    }
    this.#throttle = 'closed';
    this.#publish();
    setTimeout(() => {
      const isDue = this.#throttle === 'due';
      this.#throttle = 'open';
      if (isDue) this.#publishSoon();
    }, this.#options.beatMs / 10);
  }

  #publish(): void {
    const snapshot = this.#snapshot;
    const { opened, changesBelow } = this.#wanted;
    const lastWrites = snapshot?.lastWrites?.prefix === changesBelow ? snapshot.lastWrites.rows : [];
    this.shown.value = {
      ...this.#status,
      revision: snapshot?.revision ?? 0,
      rows: snapshot?.root ? rowsOf(snapshot.root, opened) : [],
      entries: new Map(snapshot?.entries),
      changes: changesBelow === null ? [] : this.#log.below(changesBelow, lastWrites),
    };
  }
}

function revisionOf({ header }: RangeAnswer): number {
  return Number(header.revision ?? 0);
}
