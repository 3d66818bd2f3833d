import { unreachable } from '../../base/util/assert.js';
import type { KvEvent, LogRevision, OpRecord, Response, Violation } from './history.js';
import { isLinearizable } from './history.js';
import type { ModelState } from './model.js';
import { applyEvents, emptyModel, evaluate, sameEvents, sameResponse } from './model.js';
import type { Rule } from './rules.js';
import { contrast, contrastAnswers, describe, eventsText } from './words.js';

/**
 * Checks linearizability without search. Every change has its own dense revision, so the order is given. It remains to
 * check that each operation fits the state at its revision, and that the order respects real time.
 *
 *   1. The log (every event from the first revision on, as a watch or the members give it) is dense and legal.
 *   2. An acknowledged write has the revision of its response, the events of the log there, and the model's response.
 *      No two writes share a revision.
 *   3. A read, or any operation without changes, has the model's response in the state after its revision.
 *   4. Real time: let L be the greatest revision in responses before an operation was invoked. A write is above L, a
 *      linearizable read not below. A serializable read may be older, but its revision counts for L too.
 *   5. A revision without an acknowledged write belongs to an operation of unknown outcome that makes exactly these
 *      events and was invoked early enough. None is used twice, and failed operations never.
 *
 * O((records + revisions) log n), except for step 5, which takes unclaimed revisions times unknown operations.
 */
export interface SweepResult {
  violations: Violation[];
  /**
   * Revisions by record id: those of operations with an unknown outcome that took effect, and those of revokes that
   * deleted keys.
   */
  resolved: Map<number, number>;
}

export interface SweepInput {
  records: readonly OpRecord[];
  log: readonly LogRevision[];
  /** State before the log's first revision. Default: the empty store at revision 1. */
  initial?: ModelState;
}

interface Placed {
  record: OpRecord;
  revision: number;
  /** Whether the operation created this revision, or only read the state after it. */
  write: boolean;
}

export function sweep({ records, log, initial = emptyModel() }: SweepInput): SweepResult {
  const violations: Violation[] = [];
  const last = initial.revision + log.length;
  const writes: Placed[][] = Array.from({ length: log.length }, () => []);
  const reads: Placed[][] = Array.from({ length: log.length + 1 }, () => []);
  const placed: Placed[] = [];
  const unknown: OpRecord[] = [];
  const revokes: OpRecord[] = [];

  for (const record of records) {
    if (record.outcome === 'unknown' && mayChange(record)) unknown.push(record);
    if (record.outcome !== 'ok' || !record.response || record.op.kind === 'log') continue;
    const revision = record.response.revision;
    if (record.op.kind === 'range' && record.op.revision > 0) continue; // history reads: see checkHistoryReads
    if (revision < initial.revision || revision > last) {
      report('known revision', `the response's revision is not in ${initial.revision}..${last}`, [record], [revision]);
      continue;
    }
    if (record.op.kind === 'revoke') {
      revokes.push(record);
      continue;
    }
    place(record, revision, changed(record.response));
  }

  function place(record: OpRecord, revision: number, write: boolean): void {
    if (write && revision === initial.revision) {
      report('known revision', 'the response to a write has the revision from before the log', [record], [revision]);
      return;
    }
    const entry = { record, revision, write };
    placed.push(entry);
    if (write) writes[revision - initial.revision - 1]!.push(entry);
    else reads[revision - initial.revision]!.push(entry);
  }

  function report(rule: Rule, message: string, ops: OpRecord[], revisions: number[]): void {
    violations.push({
      rule,
      message: [message, ...ops.map(describe)].join('\n  '),
      ops: ops.map((r) => r.id),
      revisions,
      subjects:
        ops.length > 0
          ? []
          : log
              .filter(({ revision }) => revisions.includes(revision))
              .flatMap(({ events }) => events.map(({ kv }) => kv)),
    });
  }

  // A revoke's response does not tell whether it deleted keys. In any case its keys are gone after its revision. If no
  // other operation claims that revision, the revoke may have created it.
  const revokesAt = new Map<number, OpRecord[]>();
  for (const record of revokes) append(revokesAt, record.response!.revision, record);

  const kvs = new Map(initial.kvs);
  const state: ModelState = { revision: initial.revision, kvs };
  const orphans: { revision: number; events: KvEvent[]; candidates: OpRecord[] }[] = [];
  for (const record of revokes) place(record, record.response!.revision, false);
  checkReads(0);
  for (const [i, { revision, events }] of log.entries()) {
    if (revision !== state.revision + 1 || events.length === 0) {
      report(
        'dense log',
        `revision ${state.revision} is followed by ${revision} with ${events.length} events`,
        [],
        [revision],
      );
      return { violations, resolved: new Map() };
    }
    const flaw = illegal(state, events, revision);
    if (flaw) report('legal log', `${flaw} in ${eventsText(events)}`, [], [revision]);
    const owners = writes[i]!;
    if (owners.length > 1) {
      report(
        'one write a revision',
        'acknowledged writes share a revision',
        owners.map((o) => o.record),
        [revision],
      );
    }
    for (const { record } of owners) {
      const expected = evaluate(state, record.op);
      if (!sameEvents(expected.events, events)) {
        report(
          'acknowledged write',
          `revision ${revision} has other changes than its write makes${contrast(eventsText(expected.events), eventsText(events))}`,
          [record],
          [revision],
        );
      } else if (!sameResponse(expected.response, record.response!)) {
        report(
          'answer of a write',
          `the response is wrong${contrastAnswers(expected.response, record.response!)}`,
          [record],
          [revision],
        );
      }
    }
    if (owners.length === 0) {
      const candidates = [...unknown, ...(revokesAt.get(revision) ?? [])].filter((record) =>
        sameEvents(evaluate(state, record.op).events, events),
      );
      orphans.push({ revision, events, candidates });
    }
    applyEvents(kvs, events);
    state.revision = revision;
    checkReads(i + 1);
  }

  function checkReads(i: number): void {
    for (const { record } of reads[i]!) {
      const expected = evaluate(state, record.op);
      if (expected.events.length > 0 || !sameResponse(expected.response, record.response!)) {
        report(
          'answer of a read',
          `the response is wrong${contrastAnswers(expected.response, record.response!)}`,
          [record],
          [state.revision],
        );
      }
    }
  }

  const floor = revisionFloor(placed);
  for (const { record, revision, write } of placed) {
    if (!isLinearizable(record.op)) continue;
    const { least, by } = floor(record.invoke);
    if (write ? revision > least : revision >= least) continue;
    const revisions = contrast(`revision ${write ? least + 1 : least} or later`, `revision ${revision}`);
    report(
      'real time',
      `the first call below began after the second had ended, but saw an older state${revisions}`,
      by ? [record, by] : [record],
      [revision],
    );
  }

  const resolved = new Map<number, number>();
  const open = orphans.map((o) => ({
    ...o,
    candidates: o.candidates.filter((c) => floor(c.invoke).least < o.revision),
  }));
  for (const orphan of assign(open, resolved)) {
    report(
      'unclaimed revision',
      `revision ${orphan.revision} has ${eventsText(orphan.events)}, but no call asked for that, and no lease was due to expire`,
      [],
      [orphan.revision],
    );
  }
  checkHistoryReads(records, log, initial, report);
  return { violations, resolved };
}

type Report = (rule: Rule, message: string, ops: OpRecord[], revisions: number[]) => void;

/** Checks reads at a given revision, which return its state whenever they run. */
function checkHistoryReads(
  records: readonly OpRecord[],
  log: readonly LogRevision[],
  initial: ModelState,
  report: Report,
): void {
  const asked = records.filter((r) => r.outcome === 'ok' && r.op.kind === 'range' && r.op.revision > 0);
  asked.sort((a, b) => revisionOf(a) - revisionOf(b));
  const kvs = new Map(initial.kvs);
  let at = 0;
  for (const record of asked) {
    const revision = revisionOf(record);
    const response = record.response!;
    if (revision < initial.revision || revision > initial.revision + log.length) continue;
    while (initial.revision + at < revision) applyEvents(kvs, log[at++]!.events);
    const expected = evaluate({ revision: response.revision, kvs }, record.op).response;
    if (!sameResponse(expected, response)) {
      report(
        'answer of a history read',
        `the response is wrong${contrastAnswers(expected, response)}`,
        [record],
        [revision],
      );
    }
    if (response.revision < revision)
      report('known revision', 'the header is below the revision read', [record], [revision]);
  }
}

function revisionOf(record: OpRecord): number {
  return record.op.kind === 'range' ? record.op.revision : 0;
}

/** @returns whether the response shows that the operation created a revision */
function changed(response: Response): boolean {
  switch (response.kind) {
    case 'put':
      return true;
    case 'delete':
      return response.deleted > 0;
    case 'txn':
      return response.responses.some(changed);
    case 'range':
    case 'lease':
    case 'log':
      return false;
    default:
      return unreachable(response);
  }
}

function mayChange({ op }: Pick<OpRecord, 'op'>): boolean {
  switch (op.kind) {
    case 'put':
    case 'delete':
    case 'revoke':
      return true;
    case 'txn':
      return [...op.success, ...op.failure].some((inner) => mayChange({ op: inner }));
    default:
      return false;
  }
}

/**
 * Checks that version, create and mod revision of every event follow from the state before. @returns the error, if any
 */
function illegal(state: ModelState, events: readonly KvEvent[], revision: number): string | undefined {
  const touched = new Map<string, { version: number; create: number } | null>();
  for (const { type, kv } of events) {
    const before = touched.has(kv.key) ? touched.get(kv.key)! : (state.kvs.get(kv.key) ?? null);
    if (kv.mod !== revision) return `mod revision ${kv.mod}`;
    if (type === 'delete') {
      if (!before) return `deleted ${JSON.stringify(kv.key)}, which was not there`;
      touched.set(kv.key, null);
    } else {
      if (kv.version !== (before?.version ?? 0) + 1) return `version ${kv.version} after ${before?.version ?? 0}`;
      if (kv.create !== (before?.create ?? revision)) return `create revision ${kv.create}`;
      touched.set(kv.key, kv);
    }
  }
  return undefined;
}

/** @returns a function that finds the greatest revision in responses before a time, and the operation that got it */
function revisionFloor(placed: readonly Placed[]): (time: number) => { least: number; by: OpRecord | undefined } {
  const byReturn = [...placed].sort((a, b) => a.record.return - b.record.return);
  const greatest: Placed[] = [];
  let best: Placed | undefined;
  for (const entry of byReturn) {
    if (!best || entry.revision > best.revision) best = entry;
    greatest.push(best);
  }
  return (time) => {
    let low = 0;
    let high = byReturn.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (byReturn[middle]!.record.return < time) low = middle + 1;
      else high = middle;
    }
    const found = low > 0 ? greatest[low - 1]! : undefined;
    return { least: found?.revision ?? 0, by: found?.record };
  };
}

/**
 * Assigns each revision its own operation (bipartite matching by augmenting paths). @returns the revisions left over
 */
function assign<T extends { revision: number; candidates: OpRecord[] }>(
  orphans: T[],
  resolved: Map<number, number>,
): T[] {
  const owner = new Map<number, T>();
  const claim = (orphan: T, tried: Set<number>): boolean => {
    for (const { id } of orphan.candidates) {
      if (tried.has(id)) continue;
      tried.add(id);
      const rival = owner.get(id);
      if (rival && !claim(rival, tried)) continue;
      owner.set(id, orphan);
      resolved.set(id, orphan.revision);
      return true;
    }
    return false;
  };
  return orphans.filter((orphan) => !claim(orphan, new Set()));
}

function append<K, V>(map: Map<K, V[]>, key: K, value: V): void {
  const list = map.get(key);
  if (list) list.push(value);
  else map.set(key, [value]);
}
