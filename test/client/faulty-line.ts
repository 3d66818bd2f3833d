import type { Connection, Dialer, Status } from '../../src/client/index.js';
import { GrpcCode, GrpcDialer } from '../../src/client/index.js';
import { REQUEST_BYTES_MAX } from '../../src/client/transport/grpc-transport.js';

const BROKEN: Status = { code: GrpcCode.UNAVAILABLE, message: 'the line broke', sent: true };

/** Real connections, with the faults that a test asks for. */
export class FaultyLine implements Dialer {
  /** Number of transactions that were sent. */
  txns = 0;
  /** Number of unary ranges that were sent, without health checks. */
  ranges = 0;
  readonly #real = new GrpcDialer({
    dialTimeoutMs: 10_000,
    keepaliveTimeMs: 60_000,
    keepaliveTimeoutMs: 60_000,
    requestBytesMax: REQUEST_BYTES_MAX,
    tls: null,
  });
  readonly #breakers = new Set<() => void>();
  #areStreamsCut = false;
  #rangesHeld: Promise<void> | null = null;
  #onTxn: ((send: () => Promise<void>) => Promise<void>) | null = null;

  /** Breaks watches and renewals, and refuses new ones until `heal`. */
  cutStreams(): void {
    this.#areStreamsCut = true;
    for (const breakStream of [...this.#breakers]) breakStream();
  }

  heal(): void {
    this.#areStreamsCut = false;
  }

  /** Holds back the responses to unary ranges. @returns the function that lets them pass */
  holdRanges(): () => void {
    let release = (): void => {};
    this.#rangesHeld = new Promise((resolve) => (release = resolve));
    return release;
  }

  /** The next transaction is applied, and its answer lost. */
  loseAnswer(): void {
    this.#onTxn = (send) => send();
  }

  /** The next transaction fails without an answer. @returns the function that delivers it late */
  holdRequest(): () => Promise<void> {
    let held = async (): Promise<void> => {};
    this.#onTxn = async (send) => {
      held = send;
    };
    return () => held();
  }

  dial(endpoint: string): Connection {
    const real = this.#real.dial(endpoint);
    return {
      close: () => real.close(),
      unary: (path, request, options, done) => {
        if (path.endsWith('/Range') && !request.includes('health')) {
          this.ranges++;
          const held = this.#rangesHeld;
          if (held) return real.unary(path, request, options, (...result) => void held.then(() => done(...result)));
        }
        if (!path.endsWith('/Txn')) return real.unary(path, request, options, done);
        this.txns++;
        const fault = this.#onTxn;
        this.#onTxn = null;
        if (fault === null) return real.unary(path, request, options, done);
        const send = () => new Promise<void>((sent) => real.unary(path, request, options, () => sent()));
        void fault(send).then(() => done(BROKEN, null));
        return { cancel() {} };
      },
      stream: (path, options, handlers) => {
        const stream = real.stream(path, options, handlers);
        const breakStream = () => {
          if (!this.#breakers.delete(breakStream)) return;
          stream.cancel();
          handlers.end(BROKEN);
        };
        this.#breakers.add(breakStream);
        if (this.#areStreamsCut) queueMicrotask(breakStream);
        return stream;
      },
    };
  }
}
