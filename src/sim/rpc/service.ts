import { Admission } from '../../base/memory/index.js';
import type { Conn, Env } from '../../base/util/interfaces/env.js';
import { StreamCall, UnaryCall } from '../../store/rpc/call.js';
import type { Status, StreamRoute, UnaryRoute } from '../../store/rpc/index.js';
import { Router } from '../../store/rpc/router.js';
import type { Member } from '../../store/server/index.js';
import { ROOT_NAME } from '../caller.js';
import type { Frame } from './frames.js';
import { decodeFrame, encodeFrame } from './frames.js';

/**
 * Opens a member's client port in the simulator: the production router behind simulated connections.
 * @param certificateName user of calls without a token, or a function of the client's address that returns it;
 *   '' for none, so that clients must log in with a password
 */
export function serveClients(
  member: Member,
  env: Env,
  address: string,
  certificateName: string | ((remote: string) => string) = ROOT_NAME,
): void {
  const nameOf = typeof certificateName === 'string' ? () => certificateName : certificateName;
  const router = new Router(member, env, { watchProgressMs: 2000 });
  const admission = new Admission(env.clock, env.timers, member.memory.admission);
  env.net.listen(
    address,
    (conn) => void new ServedConnection(router, env, conn, admission, nameOf(conn.remote)),
    (err) => {
      if (err !== null) env.fatal(err);
    },
  );
}

type Begin = Extract<Frame, { path: string }>;

class ServedConnection {
  readonly env: Env;
  readonly certificateName: string;
  readonly #router: Router;
  readonly #conn: Conn;
  readonly #unary = new Map<number, ServedUnary>();
  readonly #streams = new Map<number, ServedStream>();
  #full = false;
  #isClosed = false;

  constructor(router: Router, env: Env, conn: Conn, admission: Admission, certificateName: string) {
    this.certificateName = certificateName;
    this.#router = router;
    this.env = env;
    this.#conn = conn;
    conn.onData = (chunk) => {
      // Simulated requests are small, so each counts as large: otherwise none would ever wait.
      if (admission.admits(Number.POSITIVE_INFINITY)) this.#take(chunk);
      else admission.wait(() => this.#isClosed || this.#take(chunk));
    };
    conn.onDrain = () => {
      this.#full = false;
      for (const stream of [...this.#streams.values()]) stream.drained();
    };
    conn.onClose = () => {
      this.#isClosed = true;
      this.#unary.clear();
      for (const stream of [...this.#streams.values()]) stream.gone();
      this.#streams.clear();
    };
  }

  /** @returns false if the caller should wait for onDrain */
  write(frame: Frame, body?: Buffer): boolean {
    if (!this.#conn.write(encodeFrame(frame, body))) this.#full = true;
    return !this.#full;
  }

  forget(id: number): void {
    this.#streams.delete(id);
  }

  /** @returns whether the client still waits for the response */
  answers(id: number): boolean {
    return this.#unary.delete(id);
  }

  #take(chunk: Buffer): void {
    const { frame, body } = decodeFrame(chunk);
    switch (frame.kind) {
      case 'unary':
      case 'open':
        return this.#begin(frame, body);
      case 'message':
        return this.#streams.get(frame.id)?.took(body);
      case 'half-close':
        return this.#streams.get(frame.id)?.took(null);
      case 'cancel':
        this.#unary.delete(frame.id);
        return this.#streams.get(frame.id)?.gone();
      case 'end':
        throw new Error('a client ends nothing');
    }
  }

  #begin(begin: Begin, body: Buffer): void {
    const route = this.#router.at(begin.path);
    const deadline = begin.timeoutMs > 0 ? this.env.clock.now() + begin.timeoutMs : 0;
    if (route?.kind === 'unary' && begin.kind === 'unary') {
      const call = new ServedUnary(this, begin, body, deadline);
      this.#unary.set(begin.id, call);
      this.#router.unary(route as UnaryRoute, call);
    } else if (route?.kind === 'stream' && begin.kind === 'open') {
      const call = new ServedStream(this, begin, deadline);
      this.#streams.set(begin.id, call);
      this.#router.stream(route as StreamRoute, call);
    } else {
      const { code, message } = this.#router.unknown(begin.path);
      this.write({ kind: 'end', id: begin.id, code, message });
    }
  }
}

class ServedUnary extends UnaryCall {
  readonly request: Buffer;
  readonly deadline: number;
  readonly #conn: ServedConnection;
  readonly #begin: Begin;

  constructor(conn: ServedConnection, begin: Begin, request: Buffer, deadline: number) {
    super();
    this.#conn = conn;
    this.#begin = begin;
    this.request = request;
    this.deadline = deadline;
  }

  metadata(name: string): string | undefined {
    return this.#begin.metadata[name];
  }

  override get certificateName(): string {
    return this.#conn.certificateName;
  }

  reply(response: Buffer): void {
    const { id } = this.#begin;
    if (this.#conn.answers(id)) this.#conn.write({ kind: 'message', id }, response);
  }

  refuse({ code, message }: Status): void {
    const { id } = this.#begin;
    if (this.#conn.answers(id)) this.#conn.write({ kind: 'end', id, code, message });
  }
}

class ServedStream extends StreamCall {
  readonly deadline: number;
  readonly #conn: ServedConnection;
  readonly #begin: Begin;
  /** Received messages that the handler has not read yet; null for the client's half-close. */
  readonly #waiting: (Buffer | null)[] = [];
  #wanted = 0;
  #held = false;
  #ended = false;

  constructor(conn: ServedConnection, begin: Begin, deadline: number) {
    super();
    this.#conn = conn;
    this.#begin = begin;
    this.deadline = deadline;
  }

  metadata(name: string): string | undefined {
    return this.#begin.metadata[name];
  }

  override get certificateName(): string {
    return this.#conn.certificateName;
  }

  read(): void {
    this.#wanted++;
    this.#conn.env.timers.defer(() => this.#give());
  }

  took(message: Buffer | null): void {
    this.#waiting.push(message);
    this.#give();
  }

  #give(): void {
    while (!this.#ended && this.#wanted > 0 && this.#waiting.length > 0) {
      const message = this.#waiting.shift() as Buffer | null;
      this.#wanted--;
      if (message === null) this.handlers.onHalfClose();
      else this.handlers.onMessage(message);
    }
  }

  send(message: Buffer): boolean {
    if (this.#ended) return true;
    const room = this.#conn.write({ kind: 'message', id: this.#begin.id }, message);
    if (!room) this.#held = true;
    return room;
  }

  drained(): void {
    if (!this.#held || this.#ended) return;
    this.#held = false;
    this.handlers.onDrain();
  }

  end({ code, message }: Status): void {
    if (this.#ended) return;
    this.#conn.write({ kind: 'end', id: this.#begin.id, code, message });
    this.#over();
  }

  /** Ends the stream after a cancellation or a lost connection. */
  gone(): void {
    if (!this.#ended) this.#over();
  }

  #over(): void {
    this.#ended = true;
    this.#conn.forget(this.#begin.id);
    // Defer: the handler that ends the stream may still be running.
    this.#conn.env.timers.defer(() => this.over());
  }
}
