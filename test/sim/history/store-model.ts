import type { KvEvent, LogRevision, OpRecord } from '../../../src/sim/history/history.js';
import type { ModelState } from '../../../src/sim/history/model.js';
import { advance, emptyModel, evaluate, sameResponse } from '../../../src/sim/history/model.js';
import type { Call, SequentialModel } from '../../../src/sim/history/wgl.js';

/** State of the whole store for the search, with the log that led to it. */
export interface StoreState {
  model: ModelState;
  log: readonly LogRevision[];
  /** The log as text, which determines the state. */
  key: string;
}

/** Model of all keys that compares complete responses, header revisions included. For short histories. */
export const storeModel: SequentialModel<StoreState, OpRecord> = {
  init: { model: emptyModel(), log: [], key: '' },
  step(state, record) {
    const { op, outcome, response } = record;
    if (op.kind === 'log') {
      const seen = { kind: 'log' as const, revision: state.model.revision, log: [...state.log] };
      return response && sameResponse(seen, response) ? state : null;
    }
    const expected = evaluate(state.model, op);
    if (outcome === 'ok' && !sameResponse(expected.response, response!)) return null;
    return expected.events.length === 0 ? state : append(state, expected.events);
  },
  key: (state) => state.key,
};

function append(state: StoreState, events: KvEvent[]): StoreState {
  const model = advance(state.model, events);
  const entry = { revision: model.revision, events };
  return { model, log: [...state.log, entry], key: `${state.key}\n${JSON.stringify(events)}` };
}

/**
 * Converts a history to calls, without failed operations and those outside of real time, such as serializable reads.
 */
export function storeCalls(
  records: readonly OpRecord[],
  linearizable: (record: OpRecord) => boolean,
): Call<OpRecord>[] {
  return records
    .filter((record) => record.outcome !== 'fail' && linearizable(record))
    .map((record) => ({
      value: record,
      invoke: record.invoke,
      return: record.outcome === 'ok' ? record.return : Number.POSITIVE_INFINITY,
    }));
}
