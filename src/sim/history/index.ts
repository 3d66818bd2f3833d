/** Checkers: pure functions that find violations in recorded histories. */

import { checkDurable } from './durability.js';
import type { LogRevision, OpRecord, Violation } from './history.js';
import { keyCalls, keyModelFrom } from './key-model.js';
import { withExpiries } from './leases.js';
import type { ModelState } from './model.js';
import { emptyModel } from './model.js';
import { checkMonotonic } from './monotonic.js';
import { sweep } from './sweep.js';
import { searchLinearization } from './wgl.js';
import { describe, quote } from './words.js';

export { checkDurable, checkSameLogs } from './durability.js';
export * from './history.js';
export { type KeyCall, keyCalls, keyModel, keyModelFrom } from './key-model.js';
export { withExpiries } from './leases.js';
export { checkLocks, type Denial, type Holding, type LockAnswers, type SeenLeader } from './locks.js';
export { advance, applyEvents, emptyModel, evaluate, type ModelState, sameResponse } from './model.js';
export { checkMonotonic } from './monotonic.js';
export { type SweepInput, type SweepResult, sweep } from './sweep.js';
export { checkWatch, checkWatches, type WatchBatch, type WatchRecord } from './watch.js';
export { type Call, type SequentialModel, searchLinearization, type WglResult } from './wgl.js';
export { describe } from './words.js';

export interface CheckInput {
  records: readonly OpRecord[];
  /** All revisions after `initial`. */
  log: readonly LogRevision[];
  /** State before the history. Default: the empty store at revision 1. */
  initial?: ModelState;
  /** Keys to search; default: every key of the log. */
  sampleKeys?: readonly string[];
}

export interface CheckReport {
  violations: Violation[];
  operations: number;
  revisions: number;
  /** Number of operations with unknown outcome that took effect. */
  resolved: number;
  /** Keys that the search decided, and those it gave up on. */
  searched: string[];
  undecided: string[];
}

/** Runs all checks of a history: durability, monotonic revisions, the sweep, and the search on keys. */
export function checkHistory({ records, log, initial = emptyModel(), sampleKeys }: CheckInput): CheckReport {
  const history = withExpiries(records);
  const swept = sweep({ records: history, log, initial });
  const violations = [...checkDurable(records, log), ...checkMonotonic(records), ...swept.violations];
  const keys = sampleKeys ?? [...new Set(log.flatMap((entry) => entry.events.map((event) => event.kv.key)))];
  const searched: string[] = [];
  const undecided: string[] = [];
  for (const key of keys) {
    const calls = keyCalls(history, key, log, swept.resolved, initial.revision);
    const result = searchLinearization(calls, keyModelFrom(initial.kvs.get(key)), 300_000);
    if (result.outcome === 'undecided') undecided.push(key);
    else searched.push(key);
    if (result.outcome !== 'violation') continue;
    const stuck = result.stuck.map((call) => describe(call.record)).join('\n  ');
    violations.push({
      rule: 'search on a key',
      message: `${result.longest.length} calls on ${quote(key)} fit into one order, and then none of these can be next:\n  ${stuck}`,
      ops: result.stuck.map((call) => call.record.id),
      revisions: [],
    });
  }
  const resolved = swept.resolved.size;
  return { violations, operations: records.length, revisions: log.length, resolved, searched, undecided };
}
