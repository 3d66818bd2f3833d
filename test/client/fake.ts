import type { ClientEnv } from '../../src/client/core/env.js';
import type { Status } from '../../src/client/core/status.js';
import { makeStatus, OK } from '../../src/client/core/status.js';
import type {
  Call,
  CallOptions,
  Connection,
  Dialer,
  Metadata,
  Stream,
  StreamHandlers,
  UnaryDone,
} from '../../src/client/core/transport.js';

/** A call that arrived at a fake endpoint; the test decides what becomes of it. */
export class FakeCall implements Call {
  readonly url: string;
  readonly path: string;
  readonly request: Buffer;
  readonly options: CallOptions;
  readonly #done: UnaryDone;
  readonly #env: ClientEnv;
  /** Number of the connection that carries it, in the order of all dials. */
  connection = 0;
  canceled = false;
  answered = false;

  constructor(env: ClientEnv, url: string, path: string, request: Buffer, options: CallOptions, done: UnaryDone) {
    this.#env = env;
    this.url = url;
    this.path = path;
    this.request = request;
    this.options = options;
    this.#done = done;
  }

  ok(reply: Buffer): void {
    this.#end(OK, reply);
  }

  fail(code: number, message: string, sent = true): void {
    this.#end(makeStatus(code, message, { sent }), null);
  }

  cancel(): void {
    this.canceled = true;
  }

  #end(status: Status, reply: Buffer | null): void {
    if (this.answered) throw new Error('answered twice');
    this.answered = true;
    this.#env.timers.defer(() => {
      if (!this.canceled) this.#done(status, reply);
    });
  }
}

export class FakeStream implements Stream {
  readonly url: string;
  readonly path: string;
  readonly metadata: Metadata | null;
  readonly sent: Buffer[] = [];
  readonly #handlers: StreamHandlers;
  readonly #env: ClientEnv;
  connection = 0;
  canceled = false;
  ended = false;

  constructor(env: ClientEnv, url: string, path: string, options: CallOptions, handlers: StreamHandlers) {
    this.#env = env;
    this.url = url;
    this.path = path;
    this.metadata = options.metadata;
    this.#handlers = handlers;
  }

  send(request: Buffer): void {
    if (this.ended || this.canceled) throw new Error('sent on a stream that is over');
    this.sent.push(request);
  }

  /** Delivers a reply of the member. */
  push(reply: Buffer): void {
    this.#env.timers.defer(() => {
      if (!this.canceled && !this.ended) this.#handlers.message(reply);
    });
  }

  end(code: number, message: string, sent = true): void {
    this.#env.timers.defer(() => {
      if (this.canceled || this.ended) return;
      this.ended = true;
      this.#handlers.end(makeStatus(code, message, { sent }));
    });
  }

  cancel(): void {
    this.canceled = true;
  }

  finish(): void {}
  pause(): void {}
  resume(): void {}
}

/** Endpoints that do what the test says. */
export class FakeNetwork implements Dialer {
  readonly env: ClientEnv;
  readonly calls: FakeCall[] = [];
  readonly streams: FakeStream[] = [];
  /** Handler of unary calls, by endpoint URL. Without one, the call waits for the test. */
  readonly answer = new Map<string, (call: FakeCall) => void>();
  readonly closed: string[] = [];
  readonly connections: { bytesRead: number }[] = [];

  constructor(env: ClientEnv) {
    this.env = env;
  }

  dial(url: string): Connection {
    const number = this.connections.length;
    const connection: Connection & { bytesRead: number } = {
      bytesRead: 0,
      unary: (path, request, options, done) => {
        const call = new FakeCall(this.env, url, path, request, options, done);
        call.connection = number;
        this.calls.push(call);
        this.answer.get(url)?.(call);
        return call;
      },
      stream: (path, options, handlers) => {
        const stream = new FakeStream(this.env, url, path, options, handlers);
        stream.connection = number;
        this.streams.push(stream);
        return stream;
      },
      close: () => void this.closed.push(url),
    };
    this.connections.push(connection);
    return connection;
  }

  get last(): FakeStream {
    return this.streams[this.streams.length - 1]!;
  }
}
