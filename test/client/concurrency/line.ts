import { TxnRequest } from '../../../src/base/wire/index.js';
import type { Connection, Dialer, Status } from '../../../src/client/index.js';
import { GrpcCode } from '../../../src/client/index.js';

export type CallName = 'Txn' | 'Put' | 'Range' | 'LeaseGrant' | 'LeaseRevoke';
export type StreamName = 'Watch' | 'LeaseKeepAlive';
type Answer = readonly [Status, Buffer | null];

/** Decides what becomes of a call. `send` takes the request to the member. */
export type Fault = (send: () => Promise<Answer>) => Promise<Answer>;

const status = (code: number, message: string): Status => ({ code, message, sent: true });
export const BROKEN = status(GrpcCode.UNAVAILABLE, 'the line broke');
export const DENIED = status(GrpcCode.PERMISSION_DENIED, 'etcdserver: permission denied');
export const OVERLOADED = status(GrpcCode.RESOURCE_EXHAUSTED, 'etcdserver: too many requests');
export const INTERNAL = status(GrpcCode.INTERNAL, 'the proxy failed');

export const passes: Fault = (send) => send();
export const silent: Fault = () => new Promise(() => {});
export const losesAnswer: Fault = (send) => send().then(() => [BROKEN, null]);

/** The call fails, and the member never sees it. */
export function fails(why: Status): Fault {
  return async () => [why, null];
}

/** Something happens while the request is on its way. */
export function duringRequest(event: () => unknown): Fault {
  return async (send) => {
    await event();
    return send();
  };
}

/** Something happens while the answer is on its way. */
export function duringAnswer(event: () => unknown): Fault {
  return async (send) => {
    const answer = await send();
    await event();
    return answer;
  };
}

/** The call fails at once, and its request reaches the member when the test delivers it. */
export function delayed(why = BROKEN): Fault & { deliver(): Promise<unknown> } {
  let held: () => Promise<unknown> = () => Promise.reject(new Error('no request was held back'));
  const fault: Fault = async (send) => {
    held = send;
    return [why, null];
  };
  return Object.assign(fault, { deliver: () => held() });
}

/** The connections of one client, with the faults that a test asks for. Health checks always pass, and are not counted. */
export class Line implements Dialer {
  /** The last transaction that was sent. */
  lastTxn: TxnRequest | undefined;
  /** The size of all messages that streams have received. */
  streamedBytes = 0;
  /** Whether the client is kept from seeing that the member has ended a stream. */
  hidesEnds = false;
  readonly #real: Dialer;
  readonly #next = new Map<string, Fault[]>();
  readonly #always = new Map<string, Fault>();
  readonly #cuts = new Map<string, Status>();
  readonly #breakers = new Set<() => void>();
  #calls: string[] = [];
  #replies: Buffer[] = [];

  constructor(real: Dialer) {
    this.#real = real;
  }

  /** Counts the streams that were neither cancelled nor cut. */
  get openStreams(): number {
    return this.#breakers.size;
  }

  /** Gives one fault to each of the next calls of this name. */
  next(name: CallName, ...faults: Fault[]): void {
    this.#next.set(name, faults);
  }

  always(name: CallName, fault: Fault): void {
    this.#always.set(name, fault);
  }

  /** Ends the streams of this name, and refuses new ones. */
  cut(name: StreamName, why = BROKEN): void {
    this.#cuts.set(name, why);
    for (const breakIfCut of [...this.#breakers]) breakIfCut();
  }

  heal(): void {
    this.#always.clear();
    this.#cuts.clear();
  }

  /** Returns the names of the calls that were sent since this was last asked. */
  takeCalls(): string[] {
    return this.#calls.splice(0);
  }

  /** Returns the bytes of the replies to calls since this was last asked. */
  takeReplies(): string {
    return Buffer.concat(this.#replies.splice(0)).toString('latin1');
  }

  dial(endpoint: string): Connection {
    const real = this.#real.dial(endpoint);
    return {
      close: () => real.close(),
      unary: (path, request, options, done) => {
        if (request.includes('health')) return real.unary(path, request, options, done);
        const name = nameOf(path);
        this.#calls.push(name);
        if (name === 'Txn') this.lastTxn = TxnRequest.decode(request);
        const fault = this.#next.get(name)?.shift() ?? this.#always.get(name) ?? passes;
        const send = () => new Promise<Answer>((got) => real.unary(path, request, options, (...all) => got(all)));
        let isCanceled = false;
        void fault(send).then(([result, reply]) => {
          if (reply !== null) this.#replies.push(reply);
          if (!isCanceled) done(result, reply);
        });
        return { cancel: () => (isCanceled = true) };
      },
      stream: (path, options, handlers) => {
        const stream = real.stream(path, options, {
          message: (reply) => {
            this.streamedBytes += reply.length;
            handlers.message(reply);
          },
          end: (why) => this.hidesEnds || handlers.end(why),
        });
        const cancel = () => {
          this.#breakers.delete(breakIfCut);
          stream.cancel();
        };
        const breakIfCut = () => {
          const why = this.#cuts.get(nameOf(path));
          if (why === undefined || !this.#breakers.has(breakIfCut)) return;
          cancel();
          handlers.end(why);
        };
        this.#breakers.add(breakIfCut);
        queueMicrotask(breakIfCut);
        return {
          cancel,
          send: (request) => stream.send(request),
          finish: () => stream.finish(),
          pause: () => stream.pause(),
          resume: () => stream.resume(),
        };
      },
    };
  }
}

function nameOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}
