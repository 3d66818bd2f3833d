import { FairQueue } from './fair-queue.js';

/** The part of the capacity that bulk reservations leave to the others. By default, a larger reservation is bulk. */
const RESERVE = 1 / 4;
/** The part of the free memory that one holder gets as spare memory. Holders that keep asking anew end up with equal shares. */
const SPARE_PART = 3 / 4;

/** Bytes that a client holds, or waits for. */
export interface Reservation {
  readonly client: unknown;
  readonly isBulk: boolean;
  bytes: number;
  isGranted: boolean;
  /** Set by a holder that has to wait. */
  onGranted: (() => void) | null;
}

/**
 * Fair semaphore of bytes. Clients take turns. Bulk reservations, which are large or held for long, have a queue of their own
 * and leave a reserve. A reservation that exceeds what its kind may take runs alone, beside those of the other kind.
 *
 * A holder that can do without its memory makes its reservation reclaimable. Then nobody has to wait for it.
 */
export class Semaphore {
  readonly #capacity: () => number;
  readonly #small = { used: 0, waiting: new FairQueue<Reservation>() };
  readonly #bulk = { used: 0, waiting: new FairQueue<Reservation>() };
  /** The oldest is reclaimed first. */
  readonly #reclaimable = new Map<Reservation, () => boolean>();

  /** @param capacity returns the bytes, which may change */
  constructor(capacity: () => number) {
    this.#capacity = capacity;
  }

  get capacity(): number {
    return this.#capacity();
  }

  get hasWaiters(): boolean {
    return !this.#small.waiting.isEmpty || !this.#bulk.waiting.isEmpty;
  }

  /** Grants a reservation at once, or queues it. */
  acquire(client: unknown, bytes: number, { isBulk } = { isBulk: bytes > this.capacity * RESERVE }): Reservation {
    const reservation = { client, isBulk, bytes: Math.ceil(bytes), isGranted: false, onGranted: null };
    this.#classOf(reservation).waiting.add(reservation);
    this.#grant();
    return reservation;
  }

  /** Grants up to `bytesMax` of memory that only makes its holder faster. @returns null if less than `bytesMin` is spare */
  acquireSpare(bytesMin: number, bytesMax: number): Reservation | null {
    const free = this.capacity * (1 - RESERVE) - this.#small.used - this.#bulk.used;
    const bytes = Math.min(bytesMax, Math.floor(free * SPARE_PART));
    return this.hasWaiters || bytes < bytesMin ? null : this.acquire(null, bytes);
  }

  /** Changes the size of a granted reservation. @returns false if it cannot grow without a wait */
  maybeResize(reservation: Reservation, bytes: number): boolean {
    const change = Math.ceil(bytes) - reservation.bytes;
    const becomesBulk = !reservation.isBulk && bytes > this.capacity * RESERVE;
    if (change > 0 && (this.#reclaimable.has(reservation) || becomesBulk || !this.#makeRoom(reservation, change)))
      return false;
    reservation.bytes += change;
    this.#classOf(reservation).used += change;
    this.#grant();
    return true;
  }

  /** @param free is called at most once, when others need the memory. It returns false if it could not free the memory. */
  makeReclaimable(reservation: Reservation, free: () => boolean): void {
    if (reservation.isGranted) this.#reclaimable.set(reservation, free);
    this.#grant();
  }

  /** Gives a reservation back, or stops waiting for it. Idempotent. */
  release(reservation: Reservation | null): void {
    if (reservation === null) return;
    this.#classOf(reservation).waiting.delete(reservation);
    this.#reclaimable.delete(reservation);
    if (reservation.isGranted) this.#revoke(reservation);
    this.#grant();
  }

  #classOf({ isBulk }: Reservation) {
    return isBulk ? this.#bulk : this.#small;
  }

  #grant(): void {
    for (const { waiting } of [this.#bulk, this.#small]) {
      for (let next = waiting.peek(); next !== undefined && this.#makeRoom(next, next.bytes); next = waiting.peek()) {
        waiting.take();
        this.#classOf(next).used += next.bytes;
        next.isGranted = true;
        next.onGranted?.();
      }
    }
  }

  #makeRoom(wanted: Reservation, bytes: number): boolean {
    for (const [reservation, free] of this.#reclaimable) {
      if (this.#fits(wanted, bytes)) return true;
      this.#reclaimable.delete(reservation);
      if (free()) this.#revoke(reservation);
    }
    return this.#fits(wanted, bytes);
  }

  #fits(wanted: Reservation, bytes: number): boolean {
    const { capacity } = this;
    const bulkMax = capacity * (1 - RESERVE);
    const isAlone = this.#classOf(wanted).used === (wanted.isGranted ? wanted.bytes : 0);
    if (wanted.isBulk) {
      const bulk = this.#bulk.used + bytes;
      return (isAlone || bulk <= bulkMax) && Math.min(bulk, bulkMax) + this.#small.used <= capacity;
    }
    // Small reservations keep to the reserve while a bulk one waits, or they could starve it.
    const bulk = this.#bulk.waiting.isEmpty ? Math.min(this.#bulk.used, bulkMax) : bulkMax;
    return isAlone || bulk + this.#small.used + bytes <= capacity;
  }

  #revoke(reservation: Reservation): void {
    reservation.isGranted = false;
    this.#classOf(reservation).used -= reservation.bytes;
  }
}
