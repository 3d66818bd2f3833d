import type { TimerHandle } from '../../base/util/interfaces/env.js';
import { AuthenticateRequest, AuthenticateResponse } from '../../base/wire/index.js';
import type { ClientEnv } from './env.js';
import type { Status } from './status.js';
import { deadlineExceeded, GrpcCode, makeStatus } from './status.js';
import type { UnaryDone } from './transport.js';

/** Time before a refused login is reported, and may be tried again. Each one costs a member a password hash. */
const REFUSED_WAIT_MS = 1000;
const WRONG_PASSWORD = 'etcdserver: authentication failed, invalid user ID or password';

/** Asks the program for its current password. It gives the password, or the reason why there is none. */
export type AskPassword = (done: (password: string | Error) => void) => void;

export interface Credentials {
  readonly name: string;
  readonly password: string | AskPassword;
}

type LoginDone = (status: Status, token: string) => void;

/**
 * Logs in with a name and a password, once at a time.
 *
 * A password that changes is wrong for a while, because the store and the program do not get the new one at the same moment.
 * So once a password function has worked, a failure counts as a delay, and those who need the token go on waiting.
 */
export class Login {
  readonly #env: ClientEnv;
  readonly #credentials: Credentials;
  readonly #timeoutMs: number;
  readonly #send: (request: Buffer, done: UnaryDone) => void;
  #mayChange = false;
  /** Runs while the password is asked for, and after a refusal. */
  #timer: TimerHandle | null = null;

  /** @param send calls Authenticate */
  constructor(
    env: ClientEnv,
    credentials: Credentials,
    timeoutMs: number,
    send: (request: Buffer, done: UnaryDone) => void,
  ) {
    this.#env = env;
    this.#credentials = credentials;
    this.#timeoutMs = timeoutMs;
    this.#send = send;
  }

  run(done: LoginDone): void {
    const { password } = this.#credentials;
    if (typeof password === 'string') return this.#authenticate(password, done);
    const late = makeStatus(GrpcCode.UNAUTHENTICATED, 'the function auth.password has not answered', { sent: false });
    const timer = this.#after(this.#timeoutMs, () => done(deadlineExceeded({ sent: false, cause: late }), ''));
    password((given) => {
      if (this.#timer !== timer) return;
      this.stop();
      if (typeof given === 'string') return this.#authenticate(given, done);
      this.#refused(makeStatus(GrpcCode.UNAUTHENTICATED, `the function auth.password failed: ${given.message}`), done);
    });
  }

  /** Ends a wait without an answer to `run`. */
  stop(): void {
    if (this.#timer !== null) this.#env.timers.clear(this.#timer);
    this.#timer = null;
  }

  #authenticate(password: string, done: LoginDone): void {
    this.#send(AuthenticateRequest.encode({ name: this.#credentials.name, password }), (status, reply) => {
      if (status.message === WRONG_PASSWORD) return this.#refused(status, done);
      if (reply !== null) this.#mayChange = typeof this.#credentials.password !== 'string';
      done(status, reply === null ? '' : AuthenticateResponse.decode(reply).token);
    });
  }

  #refused(status: Status, done: LoginDone): void {
    if (!this.#mayChange) return done(status, '');
    this.#after(REFUSED_WAIT_MS, () => done(deadlineExceeded({ sent: false, cause: { ...status, sent: false } }), ''));
  }

  #after(ms: number, fn: () => void): TimerHandle {
    return (this.#timer = this.#env.timers.set(ms, () => {
      this.#timer = null;
      fn();
    }));
  }
}
