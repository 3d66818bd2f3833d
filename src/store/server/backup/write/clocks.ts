import type { Clock } from '../../../../base/util/interfaces/env.js';
import type { Bounds, HistoryMark } from '../layout/layout.js';
import { PRECISION_MS } from '../layout/layout.js';
import type { Moment } from './tail.js';

/** Bounds of another clock's Unix time minus this member's monotonic time, in ms. */
interface Reading {
  readonly low: number;
  readonly high: number;
  /** The offset of this member's own wall clock from its monotonic time, when the reading was taken. */
  readonly own: number;
}

/** A peer's id, or the destination. */
type Witness = bigint | 'destination';

/** This member's readings of other clocks. They prevent a single wrong clock from giving a write a wrong time. */
export class Clocks {
  readonly #clock: Clock;
  #readings = new Map<Witness, Reading>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether the destination's clock was read. No file is written before that, so that even a cluster of one has a second clock. */
  get knowsDestination(): boolean {
    return this.#readings.has('destination');
  }

  /** Notes that a clock showed a time from `earliest` to `latest` at some moment since the monotonic time `since`. */
  read(witness: Witness, [earliest, latest]: readonly [number, number], since: number): void {
    const now = this.#clock.now();
    const reading = { low: earliest - now, high: latest - since, own: this.#clock.wall() - now };
    const known = this.#readings.get(witness);
    // A slow response gives an imprecise reading, which must not replace a more precise reading that it agrees with.
    const isVague = reading.high - reading.low > PRECISION_MS;
    if (isVague && known !== undefined && reading.low <= known.low && known.high <= reading.high) return;
    this.#readings.set(witness, reading);
  }

  /** Forgets the clocks of members that were removed. */
  keep(peers: readonly bigint[]): void {
    this.#readings = new Map([...this.#readings].filter(([id]) => id === 'destination' || peers.includes(id)));
  }

  /** Bounds of the destination's current time, to be sent to peers; null if its clock was never read. */
  get destination(): [number, number] | null {
    const reading = this.#readings.get('destination');
    const now = this.#clock.now();
    return reading === undefined ? null : [now + reading.low, now + reading.high];
  }

  /** Distance from this member's clock to the nearest other clock, in ms; 0 if they agree, or if no other clock was read. */
  get skewMs(): number {
    const distance = this.#distance(this.#clock.wall() - this.#clock.now());
    return distance > PRECISION_MS && this.#readings.size > 0 ? distance : 0;
  }

  #distance(own: number): number {
    let least = Number.POSITIVE_INFINITY;
    for (const { low, high } of this.#readings.values()) least = Math.min(least, Math.max(low - own, own - high));
    return least;
  }

  /**
   * Converts a moment into Unix time bounds. This member's clock is trusted if any other clock agrees with it. Otherwise two or more
   * other clocks outvote it. With only one other clock, the bounds cover both clocks.
   */
  bounds({ notBefore, appliedAt, wall }: Moment): Bounds {
    const own = wall - appliedAt;
    let [low, high] = [own, own];
    if (this.#distance(own) > PRECISION_MS) {
      const readings = [...this.#readings.values()];
      // Readings from before a jump of our wall clock do not vote. The machine may have slept, which stops the monotonic clock.
      const canOutvote = readings.filter((reading) => Math.abs(reading.own - own) <= PRECISION_MS).length >= 2;
      low = Math.min(...readings.map((reading) => reading.low), ...(canOutvote ? [] : [own]));
      high = Math.max(...readings.map((reading) => reading.high), ...(canOutvote ? [] : [own]));
    }
    return { earliest: Math.max(0, Math.floor(notBefore + low)), time: Math.max(0, Math.round(appliedAt + high)) };
  }

  mark(moment: Moment): HistoryMark {
    const { index, revision, link } = moment;
    return { index, revision, link, ...this.bounds(moment) };
  }
}
