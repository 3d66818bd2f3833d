import type { UnaryCall } from '../../call.js';
import { RPC_STATUS } from '../../errors.js';

/** Bounds on the number of held calls and the total size of their requests. */
const CALLS_MAX = 4096;
const BYTES_MAX = 4 << 20;

interface Held {
  readonly call: UnaryCall;
  readonly run: () => void;
  /** ms, monotonic */
  readonly until: number;
}

/** Calls that wait for a leader before their handler runs. Each is either run or sent away, and never both. */
export class HeldCalls {
  readonly #calls = new Set<Held>();
  #bytes = 0;

  get isEmpty(): boolean {
    return this.#calls.size === 0;
  }

  /** If there is no room, the call runs at once, and waits in the member's own queues. */
  add(held: Held): void {
    const bytes = this.#bytes + held.call.request.length;
    if (this.#calls.size >= CALLS_MAX || bytes > BYTES_MAX) return held.run();
    this.#calls.add(held);
    this.#bytes = bytes;
  }

  /** Sends away the calls whose time is up, and runs the others if there is a leader. */
  release(now: number, { hasLeader }: { readonly hasLeader: boolean }): void {
    for (const held of this.#calls) {
      const isDue = now >= held.until || held.call.isOver;
      if (!isDue && !hasLeader) continue;
      this.#calls.delete(held);
      this.#bytes -= held.call.request.length;
      if (isDue) held.call.refuse(RPC_STATUS.sentAway);
      else held.run();
    }
  }
}
