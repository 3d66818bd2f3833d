import { assert } from '../../../base/util/assert.js';
import type { Engine } from '../../env/engine.js';
import { isLinearizable } from '../../history/history.js';
import type { Op, OpRecord, Response, WatchRecord } from '../../history/index.js';
import type { Reply } from './client-port.js';

/** Records of all clients for the checkers. Times are virtual µs. */
export class History {
  readonly records: OpRecord[] = [];
  /** The watches of all clients, for reports. */
  readonly watches: WatchRecord[] = [];
  readonly #engine: Engine;
  #clients = 0;
  /** The last linearizable call of each client that got an answer. */
  readonly #answered = new Map<number, OpRecord>();

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Returns a number that no other client has. A client that has several calls in flight needs a number for each. */
  newClient(): number {
    return ++this.#clients;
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
    if (isLinearizable(record.op)) this.#checkSequence(record);
    record.return = this.#engine.now;
    record.outcome = 'ok';
    record.response = response;
  }

  /** The rule "revision of a client" takes a client's calls as a sequence, so it would blame the store for an overlap. */
  #checkSequence(record: OpRecord): void {
    const before = this.#answered.get(record.client);
    assert(
      before === undefined || before.return <= record.invoke,
      () => `the workload is wrong: calls ${before?.id} and ${record.id} of client ${record.client} overlap`,
    );
    this.#answered.set(record.client, record);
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
    record.gaveUp = this.#engine.now;
    record.error = error;
  }
}
