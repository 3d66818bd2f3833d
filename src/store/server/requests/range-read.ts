import type { RangeRequest, TxnRequest } from '../../../base/wire/index.js';
import type { MvccStore, RangeResult, ReadAbortReason, ReadRefusal, TxnResult } from '../../mvcc/index.js';
import type { CallContext, Completion, Refused } from '../api.js';
import { refusal, ServerError } from '../errors.js';
import type { Reader } from '../replication/read-index.js';
import type { AuthGate } from './auth-gate.js';
import type { TimedRead } from './read-times.js';

/** Range request; linearizable ones run after a round of ReadIndex. */
export class RangeRead implements Reader {
  readonly #mvcc: MvccStore;
  readonly #req: RangeRequest;
  readonly #done: TimedRead<RangeResult>;
  readonly ctx: CallContext;
  readonly #gate: AuthGate;

  constructor(mvcc: MvccStore, req: RangeRequest, done: TimedRead<RangeResult>, ctx: CallContext, gate: AuthGate) {
    this.#mvcc = mvcc;
    this.#req = req;
    this.#done = done;
    this.ctx = ctx;
    this.#gate = gate;
  }

  ready(): void {
    if (this.ctx.isOver === true) return this.#done.fail(refusal('ERR_CANCELED'));
    if (!this.#gate.enabled) return this.#read(this.#done);
    const { key, rangeEnd } = this.#req;
    const check: Check = (refused, go) => this.#gate.toRead(key, rangeEnd, this.ctx, refused, go);
    check(this.#done, () => this.#read(checkedAgain(this.#done, this.#gate, check)));
  }

  #read(done: Completion<RangeResult>): void {
    this.#done.reading();
    const onResult = (err: Error | null, result: RangeResult | ReadRefusal | ReadAbortReason | null): void => {
      if (err !== null) done.fail(new ServerError('ERR_INTERNAL', err.message));
      else respond(result as RangeResult | ReadRefusal | ReadAbortReason, done);
    };
    this.#mvcc.rangeLater(this.#req, onResult, this.ctx);
  }

  fail(err: ServerError): void {
    this.#done.fail(err);
  }
}

/** Read-only transaction, which needs no log entry. */
export class TxnRead implements Reader {
  readonly #mvcc: MvccStore;
  readonly #req: TxnRequest;
  readonly #done: TimedRead<TxnResult>;
  readonly ctx: CallContext;
  readonly #gate: AuthGate;

  constructor(mvcc: MvccStore, req: TxnRequest, done: TimedRead<TxnResult>, ctx: CallContext, gate: AuthGate) {
    this.#mvcc = mvcc;
    this.#req = req;
    this.#done = done;
    this.ctx = ctx;
    this.#gate = gate;
  }

  ready(): void {
    if (this.ctx.isOver === true) return this.#done.fail(refusal('ERR_CANCELED'));
    const gate = this.#gate;
    if (!gate.enabled) return this.#read(this.#done);
    const check: Check = (refused, go) => gate.toTransact(this.#req, this.ctx, refused, go);
    check(this.#done, () => this.#read(checkedAgain(this.#done, gate, check)));
  }

  #read(done: Completion<TxnResult>): void {
    this.#done.reading();
    const onResult = (err: Error | null, result: TxnResult | ReadRefusal | ReadAbortReason | null): void => {
      if (err !== null) done.fail(new ServerError('ERR_INTERNAL', err.message));
      else respond(result as TxnResult | ReadRefusal | ReadAbortReason, done);
    };
    this.#mvcc.txnLater(this.#req, onResult, this.ctx);
  }

  fail(err: ServerError): void {
    this.#done.fail(err);
  }
}

function respond<T extends object>(result: T | ReadRefusal | ReadAbortReason, done: Completion<T>): void {
  if (result === 'compacted') done.fail(refusal('ERR_COMPACTED'));
  else if (result === 'future') done.fail(refusal('ERR_FUTURE_REV'));
  else if (result === 'abandoned') done.fail(refusal('ERR_CANCELED'));
  else if (result === 'too-large') done.fail(refusal('ERR_RESPONSE_TOO_LARGE'));
  else if (result === 'no-memory') done.fail(refusal('ERR_READ_TOO_LARGE'));
  else done.ok(result as T);
}

type Check = (refused: Refused, go: () => void) => void;

/** Repeats a read's permission check if users or roles have changed while it ran, which can take several turns. */
function checkedAgain<T extends RangeResult | TxnResult>(
  done: Completion<T>,
  gate: AuthGate,
  check: Check,
): Completion<T> {
  const { revision } = gate;
  return {
    ok: (value) => {
      if (gate.revision === revision) return done.ok(value);
      const fail = (err: ServerError): void => {
        value.large?.close();
        done.fail(err);
      };
      check({ fail }, () => done.ok(value));
    },
    fail: (err) => done.fail(err),
  };
}
