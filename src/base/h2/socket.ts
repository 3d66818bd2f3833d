/** Byte stream of a connection: a TCP socket, TLS or a test. */
export interface Socket {
  /**
   * Sends the chunks in order, if possible with one system call. Always takes all of them.
   * @returns true: their memory may be reused at once
   */
  write(chunks: readonly Buffer[]): boolean;
  /** The socket holds too many unsent bytes: wait for `onDrain`. */
  readonly full: boolean;
  /** Sends queued bytes and then ends this side. The other side may continue to send. */
  end(): void;
  /** Stops `onData`, from the next chunk on, until `resume`. That may be called in another turn. */
  pause(): void;
  resume(): void;
  destroy(): void;
  /** Like `destroy`, but the kernel drops the unsent bytes too. */
  reset?(): void;
  /** Address of the client as host:port; '' if there is none (a test, a unix socket). */
  readonly remote?: string;
  /** Address of this side, in the same form. */
  readonly local?: string;
  /** Common name of the other side's verified certificate; '' for none. */
  readonly certificateName?: string;
  /** Sets the listener. Called once, before anything else; `onData` is never called within it. */
  listen(listener: SocketListener): void;
}

export interface SocketListener {
  onData(chunk: Buffer): void;
  onDrain(): void;
  /** The other side has ended its stream. */
  onEnd(): void;
  /** Called once, as the last one. */
  onClose(): void;
}
