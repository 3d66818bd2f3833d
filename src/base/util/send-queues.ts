/** What the kernel holds for TCP sockets. env/tcp-queues.ts reads it on Linux. */

export type Family = 'IPv4' | 'IPv6';

/** Bytes of one connection that the other side has not acknowledged. The connection may be closed already. */
export interface SendQueue {
  readonly localPort: number;
  /** As `remoteOf` writes it, but without a zone. */
  readonly remote: string;
  readonly bytes: number;
}

export interface TcpQueues {
  /** Returns quickly the bytes in the buffers of this process's sockets. Those of other processes may be included. */
  upperBound(): number;
  /** Lists the queues that are not empty, which takes milliseconds. */
  read(family: Family): SendQueue[];
}
