import { RingBuffer } from '../../util/collections/ring-buffer.js';

/** One direction of a network link. It delivers events in their order, each after the link's delay. */
export class DelayLine {
  readonly #events = new RingBuffer<{ readonly sentAt: number; readonly deliver: () => void }>();
  #delayMs = 0;
  #timer: NodeJS.Timeout | undefined;

  /** Whether an event would be delivered at once. */
  get isDirect(): boolean {
    return this.#delayMs === 0 && this.#events.length === 0;
  }

  /** The new delay also applies to the events in flight. `Infinity` holds them until the next call. */
  setDelay(delayMs: number): void {
    this.#delayMs = delayMs;
    this.#deliverDue();
  }

  send(deliver: () => void): void {
    this.#events.push({ sentAt: performance.now(), deliver });
    if (this.#events.length === 1) this.#deliverDue();
  }

  #deliverDue(): void {
    clearTimeout(this.#timer);
    for (let next = this.#events.peek(); next !== undefined; next = this.#events.peek()) {
      const leftMs = next.sentAt + this.#delayMs - performance.now();
      if (leftMs > 0) {
        if (Number.isFinite(leftMs)) this.#timer = setTimeout(() => this.#deliverDue(), Math.ceil(leftMs));
        return;
      }
      this.#events.shift();
      next.deliver();
    }
  }
}
