/** Bytes of one connection, summed over its streams. The streams keep the counts, and the limits on memory read them. */
export class ByteCounts {
  /** Bytes that are queued for sending, on streams that are not paced. */
  pending = 0;
  /** The part of `pending` that answers unary calls. */
  unaryResponses = 0;
  /** Received bytes that no handler has requested yet. */
  unread = 0;
  /** Bytes of gRPC messages that are incomplete or not requested. */
  partial = 0;
  /** Bytes of the requests of open unary calls. */
  requests = 0;
  /** Bytes that may still be in flight on streams that were closed before the client had ended them. */
  late = 0;
  /** Bytes that all streams have sent. */
  sent = 0;
  /** Whether anything was sent between the last two ticks. */
  isSending = false;
  #sentAtTick = 0;

  tick(): void {
    this.isSending = this.sent > this.#sentAtTick;
    this.#sentAtTick = this.sent;
  }
}
