import { Age } from '../../base/memory/index.js';
import { Slab } from '../../base/wire/slab.js';

/** Memory of a Buffer beside its bytes. */
const OVERHEAD_BYTES = 128;
/** Slots that a row may use. */
const WAYS = 8;
const PLACES_MIN = 256;
/** The rows are repacked when the slabs take this many bytes more than twice the rows' size. */
const SLACK_BYTES = 1 << 20;
/** Slots that repacking looks at for each new row. */
const REPACK_PLACES = 16;
/** The sweep for old rows visits every slot once in this time. */
const AGING_MS = 15_000;

/**
 * Rows by revision, bounded in bytes. The row of a revision never changes, so that no entry is stale. Each row has eight
 * slots, chosen by its revision. If the bytes are used up, a clock hand moves over the slots and evicts rows that were
 * not read since its last pass. A second hand moves with the time, and evicts old rows even if the cache has room.
 */
export class RowCache {
  #bytesMax: number;
  #bytes = 0;
  #length = 0;
  #hand = 0;
  #rows: (Buffer | null)[] = new Array<Buffer | null>(PLACES_MIN).fill(null);
  #mains = new Float64Array(PLACES_MIN);
  #subs = new Uint32Array(PLACES_MIN);
  /** 1: read since the clock hand passed. */
  #hot = new Uint8Array(PLACES_MIN);
  /** The second in which each row was added or last read. */
  #usedAt = new Uint32Array(PLACES_MIN);
  #second = 0;
  readonly #age = new Age('rows');
  #agedAt = 0;
  /** Holds copies of the cached rows, because the original buffers share their memory with rows that are not cached. */
  readonly #slab = new Slab();
  /** Bytes of cached rows in each slab that has any. */
  readonly #liveBytes = new Map<ArrayBufferLike, number>();
  /** Total size of the slabs in #liveBytes. */
  #slabBytes = 0;
  #repackHand = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytesMax(): number {
    return this.#bytesMax;
  }

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    while (this.#bytes > bytesMax) this.#advance();
  }

  get bytes(): number {
    return this.#bytes;
  }

  get(main: number, sub: number): Buffer | null {
    const place = this.#find(main, sub);
    if (place < 0) return null;
    this.#hot[place] = 1;
    this.#usedAt[place] = this.#second;
    return this.#rows[place] as Buffer;
  }

  set(main: number, sub: number, row: Buffer): void {
    const cost = row.length + OVERHEAD_BYTES;
    if (cost > this.bytesMax || this.#find(main, sub) >= 0) return;
    while (this.#bytes + cost > this.bytesMax) this.#advance();
    if (this.#length * 2 >= this.#rows.length) this.#rehash(this.#rows.length * 2);
    this.#repack(REPACK_PLACES);
    this.#put(main, sub, this.#copy(row));
  }

  /** @returns whether the row was cached */
  delete(main: number, sub: number): boolean {
    const place = this.#find(main, sub);
    if (place >= 0) this.#clear(place);
    return place >= 0;
  }

  /** Evicts rows that nobody has read for long, and gives back their memory. @param now ms on the monotonic clock */
  age(now: number): void {
    const places = this.#rows.length;
    const handAt = (ms: number): number => Math.floor((ms / AGING_MS) * places);
    const from = handAt(Math.max(this.#agedAt, now - AGING_MS));
    const to = handAt(now);
    this.#agedAt = now;
    this.#second = Math.floor(now / 1000);
    this.#age.tick(now, this.#second);
    this.#evictOld(from, to);
    this.#repack(to - from);
    if (places === PLACES_MIN || this.#length * 16 >= places) return;
    // A new table would put some old rows behind the hand.
    this.#evictOld(0, places);
    this.#rehash(places / 2);
  }

  #evictOld(from: number, to: number): void {
    for (let hand = from; hand < to && this.#length > 0; hand++) {
      const place = hand % this.#rows.length;
      if (this.#rows[place] !== null && this.#usedAt[place]! < this.#age.old) this.#clear(place);
    }
  }

  #find(main: number, sub: number): number {
    const first = this.#firstPlace(main, sub);
    for (let place = first; place < first + WAYS; place++)
      if (this.#mains[place] === main && this.#subs[place] === sub && this.#rows[place] !== null) return place;
    return -1;
  }

  /** @returns the row's slot */
  #put(main: number, sub: number, row: Buffer): number {
    const first = this.#firstPlace(main, sub);
    let place = first;
    while (place < first + WAYS && this.#rows[place] !== null) place++;
    if (place === first + WAYS) {
      // All slots are taken. Evict the first row that was not read lately, or the row in the first slot if all were read.
      place = first;
      while (place < first + WAYS && this.#hot[place] === 1) this.#hot[place++] = 0;
      if (place === first + WAYS) place = first;
      this.#clear(place);
    }
    this.#rows[place] = row;
    this.#mains[place] = main;
    this.#subs[place] = sub;
    this.#hot[place] = 0;
    this.#usedAt[place] = this.#second;
    this.#bytes += row.length + OVERHEAD_BYTES;
    this.#length++;
    return place;
  }

  #clear(place: number): void {
    const row = this.#rows[place] as Buffer;
    this.#count(row.buffer, -row.length);
    this.#bytes -= row.length + OVERHEAD_BYTES;
    this.#rows[place] = null;
    this.#length--;
  }

  #copy(row: Buffer): Buffer {
    const copy = this.#slab.take(row.length);
    copy.set(row);
    this.#count(copy.buffer, copy.length);
    return copy;
  }

  #count(slab: ArrayBufferLike, change: number): void {
    const before = this.#liveBytes.get(slab) ?? 0;
    if (before === 0) this.#slabBytes += slab.byteLength;
    if (before + change > 0) this.#liveBytes.set(slab, before + change);
    else {
      this.#liveBytes.delete(slab);
      this.#slabBytes -= slab.byteLength;
    }
  }

  /** Moves some rows out of slabs that are mostly garbage: one row keeps its whole slab alive. */
  #repack(places: number): void {
    if (this.#slabBytes <= 2 * this.#bytes + SLACK_BYTES) return;
    for (let i = 0; i < places; i++) {
      this.#repackHand = (this.#repackHand + 1) % this.#rows.length;
      const row = this.#rows[this.#repackHand] as Buffer | null;
      if (row === null || 2 * (this.#liveBytes.get(row.buffer) ?? 0) >= row.buffer.byteLength) continue;
      this.#count(row.buffer, -row.length);
      this.#rows[this.#repackHand] = this.#copy(row);
    }
  }

  #advance(): void {
    const place = this.#hand;
    this.#hand = (place + 1) % this.#rows.length;
    if (this.#rows[place] === null) return;
    if (this.#hot[place] === 1) this.#hot[place] = 0;
    else this.#clear(place);
  }

  #rehash(places: number): void {
    const [rows, mains, subs, hot, usedAt] = [this.#rows, this.#mains, this.#subs, this.#hot, this.#usedAt];
    this.#rows = new Array<Buffer | null>(places).fill(null);
    this.#mains = new Float64Array(places);
    this.#subs = new Uint32Array(places);
    this.#hot = new Uint8Array(places);
    this.#usedAt = new Uint32Array(places);
    this.#bytes = 0;
    this.#length = 0;
    this.#hand = 0;
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i] as Buffer | null;
      if (row === null) continue;
      const place = this.#put(mains[i] as number, subs[i] as number, row);
      this.#hot[place] = hot[i] as number;
      this.#usedAt[place] = usedAt[i] as number;
    }
  }

  #firstPlace(main: number, sub: number): number {
    // Only the highest bits of the product depend on all bits of the revision.
    const hash = Math.imul((main >>> 0) ^ Math.imul(sub, 0x27d4eb2f), 0x9e3779b1);
    return (hash >>> (Math.clz32(this.#rows.length / WAYS) + 1)) * WAYS;
  }
}
