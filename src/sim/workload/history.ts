import type { Op, OpRecord, Response } from '../checkers/index.js';
import type { Engine } from '../engine.js';
import type { Reply } from './client-port.js';

/** Records of all clients for the checkers. Times are virtual µs. */
export class History {
  readonly records: OpRecord[] = [];
  readonly #engine: Engine;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Records an operation that is being sent. Its outcome is unknown until it ends. */
  begin(client: number, member: string, op: Op): OpRecord {
    const record: OpRecord = {
      id: this.records.length + 1,
      client,
      member,
      op,
      invoke: this.#engine.now,
      return: Number.POSITIVE_INFINITY,
      outcome: 'unknown',
      response: null,
    };
    this.records.push(record);
    return record;
  }

  ok(record: OpRecord, response: Response): void {
    record.return = this.#engine.now;
    record.outcome = 'ok';
    record.response = response;
  }

  fail(record: OpRecord, error: string): void {
    record.return = this.#engine.now;
    record.outcome = 'fail';
    record.error = error;
  }

  /** Returns a reply that records the outcome, and then calls `over`. */
  reply(record: OpRecord, over: () => void): Reply<Response> {
    return {
      ok: (response) => {
        this.ok(record, response);
        over();
      },
      fail: (error) => {
        this.fail(record, error);
        over();
      },
      lost: (error) => {
        this.lost(record, error);
        over();
      },
    };
  }

  lost(record: OpRecord, error: string): void {
    record.error = error;
  }
}
