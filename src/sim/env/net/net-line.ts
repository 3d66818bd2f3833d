import type { Engine } from '../engine.js';

/** Properties of one direction between two hosts. */
export interface LineShape {
  /** Infinity: the line is only long. */
  readonly bytesPerSecond: number;
  readonly delayUs: number;
  /** Longest wait in the queue before the line, which all its connections share. */
  readonly queueUs: number;
  /** The percentage of chunks that are lost once, and so arrive late. Default 0. */
  readonly lossPercent?: number;
}

/** Connection as a line sees it. */
export interface Sender {
  /** Takes up to `bytesMax` unsent bytes; null if there are none, or they must wait. */
  take(bytesMax: number): Buffer | null;
  /** Delivers taken bytes after `afterUs`. */
  carry(segment: Buffer, afterUs: number): void;
}

/** Time on the line of one segment. Packets of real size would cost too many events. */
const SEGMENT_US = 20_000;
const SEGMENT_BYTES_MIN = 1460;

/** A line with a bandwidth and a delay. Its connections take turns, as TCP shares a bottleneck. */
export class Line {
  shape: LineShape;
  readonly #engine: Engine;
  readonly #senders = new Set<Sender>();
  /** Time at which the queue will be empty. */
  #freeAt = 0;
  #waits = false;

  constructor(engine: Engine, shape: LineShape) {
    this.#engine = engine;
    this.shape = shape;
  }

  /** Time that a small packet takes now. */
  get latencyUs(): number {
    return this.shape.delayUs + Math.max(0, this.#freeAt - this.#engine.now);
  }

  offer(sender: Sender): void {
    this.#senders.add(sender);
    if (!this.#waits) this.#serve();
  }

  /** Forgets the waiting connections, which another line takes over. */
  close(): void {
    this.#senders.clear();
  }

  #serve(): void {
    const { now } = this.#engine;
    const { bytesPerSecond, queueUs } = this.shape;
    const segmentBytes = Math.max(SEGMENT_BYTES_MIN, Math.floor((bytesPerSecond * SEGMENT_US) / 1e6));
    // A sender that is added again is visited again, after the others.
    for (const sender of this.#senders) {
      if (this.#freeAt - now > queueUs) {
        this.#waits = true;
        this.#engine.schedule(this.#freeAt - now - queueUs, () => {
          this.#waits = false;
          this.#serve();
        });
        return;
      }
      this.#senders.delete(sender);
      const segment = sender.take(segmentBytes);
      if (segment === null) continue;
      this.#freeAt = Math.max(now, this.#freeAt) + Math.ceil((segment.length * 1e6) / bytesPerSecond);
      sender.carry(segment, this.latencyUs);
      this.#senders.add(sender);
    }
  }
}
