import type { Clock } from '../util/interfaces/env.js';
import type { ByteCounts } from './byte-counts.js';
import type { DeadlineWheel, Timed } from './deadline-wheel.js';
import type { Sender } from './sender.js';

/** Approximate delay of ping acks, far shorter than any client's keepalive timeout. */
const WAIT_MS = 300;
/** Delay for pings that only measure bandwidth, and the time for which small responses are sent without them. */
const PROBE_WAIT_MS = 1000;
const PROBE_STAY_MS = 500;
/** Size of responses for which the bandwidth does not matter: far less than any client's first window. */
const SMALL_BYTES = 4 << 10;
/** Queued bytes above which ping acks are sent at once. */
const WAITING_BYTES_MAX = 100;

/** What PingAcks needs of its connection. */
export interface PingAcksOwner {
  readonly clock: Clock;
  readonly wheel: DeadlineWheel;
  readonly sender: Sender;
  readonly bytes: ByteCounts;
  /** Writes at the end of this turn. */
  schedule(): void;
}

/**
 * Decides when ping acks are written. gRPC for Go pings with nearly every request to measure the bandwidth. A
 * separate write would cost both ends as much as the call, so the ack of a ping is sent together with the next
 * response to a call. The client pings again as soon as it has the ack. So while responses are small, some of
 * them are sent without the ack, so that there is one ping for many calls.
 */
export class PingAcks implements Timed {
  deadline = 0;
  wheelNext: Timed | null = null;
  wheelPrevious: Timed | null = null;
  wheelSlot = -1;
  readonly #connection: PingAcksOwner;
  #isOverdue = false;

  constructor(connection: PingAcksOwner) {
    this.#connection = connection;
  }

  /** Called when there is nothing else to write. @returns false: send the ping acks alone */
  wait(): boolean {
    const { sender, bytes, wheel, clock } = this.#connection;
    if (this.#isOverdue || sender.controlBytes > WAITING_BYTES_MAX) return false;
    const { onlyProbes } = sender;
    // After a large response, the client sizes its window by the delay of this ack.
    if (onlyProbes && sender.isLastLarge) return false;
    if (bytes.requests === 0 && !onlyProbes) return false;
    const now = clock.now();
    const deadline = now + (onlyProbes ? PROBE_WAIT_MS : WAIT_MS);
    if (this.wheelSlot < 0) {
      this.deadline = deadline;
      wheel.add(this, now);
    }
    // A ping ack with a shorter delay may have joined the others.
    return this.deadline <= deadline;
  }

  /** Called when there is something else to write. @returns false: send the ping acks with it */
  stay(): boolean {
    const { sender, bytes, clock } = this.#connection;
    if (!sender.onlyProbes || bytes.pending > SMALL_BYTES || !this.wait()) return false;
    return this.deadline - clock.now() > PROBE_WAIT_MS - PROBE_STAY_MS;
  }

  /** Called when the ping acks were sent or are not needed any more. */
  done(): void {
    this.#isOverdue = false;
    this.#connection.wheel.remove(this);
  }

  onDeadline(): void {
    this.#isOverdue = true;
    this.#connection.schedule();
  }
}
