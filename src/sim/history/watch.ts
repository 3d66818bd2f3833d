import type { Kv, KvEvent, LogRevision, Violation } from './history.js';
import { inRange } from './history.js';
import { sameKv } from './model.js';
import type { Rule } from './rules.js';
import { contrast, eventText, kvText, rangeText } from './words.js';

/** A response to a watcher, in order of arrival, without control responses (created, canceled). */
export interface WatchBatch {
  /** Revision in the header. */
  revision: number;
  /** Empty for a progress notification. */
  events: (KvEvent & { prev: Kv | null })[];
  /** Whether more of the same response follows (`fragment`). */
  fragment: boolean;
  /** Compact revision when the response was sent. Previous values from before it may be missing. Default none. */
  compacted?: number;
  /** Time of arrival, for reports. */
  at?: number;
}

/** A watcher on one stream: its request and all responses. A resumed watch is a new record. */
export interface WatchRecord {
  /** Name for reports. */
  name: string;
  key: string;
  rangeEnd: string;
  /** First expected revision: start_revision, or if that was 0 the revision of the created response + 1. */
  start: number;
  prev: boolean;
  noPut: boolean;
  noDelete: boolean;
  batches: WatchBatch[];
  /** Revision up to which all events must have arrived; 0 if the stream may have been cut anywhere. */
  complete: number;
  /** Time of creation, for reports. */
  at?: number;
}

export function watchText(watch: WatchRecord): string {
  const filters = `${watch.noPut ? ' without puts' : ''}${watch.noDelete ? ' without deletes' : ''}`;
  return `watch ${rangeText(watch)} from revision ${watch.start}${filters}`;
}

/**
 * Checks the rules of a watch, which are etcd's guarantees:
 *   W1 ordered     revisions never fall          W5 start       nothing before the start revision
 *   W2 unique      no event twice                W6 progress    a notification at R comes after all up to R
 *   W3 atomic      a revision is in one batch    W7 content     the log's events, in sub-revision order
 *   W4 complete    no gap up to the last         W8 previous    the value before, if requested
 *   W9 header      not below its events, never falls
 * A watch resumed after the last seen revision obeys the same rules, so it gets exactly the rest.
 *
 * @param base revision before the log's first
 * @param initial keys at `base`
 */
export function checkWatch(
  watch: WatchRecord,
  log: readonly LogRevision[],
  base = 1,
  initial: ReadonlyMap<string, Kv> = new Map(),
): Violation[] {
  return checkWatches([watch], log, base, initial);
}

/** Checks many watches of one log, and computes its states only once. */
export function checkWatches(
  watches: readonly WatchRecord[],
  log: readonly LogRevision[],
  base = 1,
  initial: ReadonlyMap<string, Kv> = new Map(),
): Violation[] {
  if (watches.length === 0) return [];
  const all = withPrevious(log, initial);
  return watches.flatMap((watch) => violationsOf(watch, expected(watch, all, base)));
}

function violationsOf(watch: WatchRecord, due: readonly DueEvent[]): Violation[] {
  const violations: Violation[] = [];
  let at = 0; // next of `due`
  let lastRevision = 0;
  let lastHeader = 0;
  let open = false; // the last batch was a fragment

  for (const [i, batch] of watch.batches.entries()) {
    if (batch.revision < lastHeader)
      report('W9 header', `the header's revision fell from ${lastHeader} to ${batch.revision}`, i, batch.revision);
    lastHeader = Math.max(lastHeader, batch.revision);
    for (const event of batch.events) {
      const revision = event.kv.mod;
      if (revision > batch.revision)
        report('W9 header', `a header with revision ${batch.revision} came with ${eventText(event)}`, i, revision);
      if (revision < watch.start) report('W5 start', `${eventText(event)} is older than the start`, i, revision);
      if (revision < lastRevision)
        report('W1 ordered', `${eventText(event)} came after revision ${lastRevision}`, i, revision);
      const next = due[at];
      if (next && same(next, event)) {
        at++;
        const lost = event.prev === null && revision <= (batch.compacted ?? 0);
        if (watch.prev && !lost && !sameKv(next.prev, event.prev)) {
          report(
            'W8 previous',
            `${eventText(event)} has a wrong previous value${contrast(kvText(next.prev), kvText(event.prev))}`,
            i,
            revision,
          );
        }
      } else {
        const known = due.findIndex((other) => same(other, event));
        const events = contrast(next ? eventText(next) : 'no more events', eventText(event));
        const flaw = inRange(event.kv.key, watch.key, watch.rangeEnd)
          ? 'is not among those that are due'
          : 'is outside the range';
        if (known < 0) report('W7 content', `an event ${flaw}${events}`, i, revision);
        else if (known < at) report('W2 unique', `an event came again${events}`, i, revision);
        else {
          report('W4 complete', `an event was skipped${events}`, i, revision);
          at = known + 1;
        }
      }
      lastRevision = Math.max(lastRevision, revision);
    }
    const pending = due[at];
    if (batch.events.length === 0 && pending && pending.kv.mod <= batch.revision) {
      report(
        'W6 progress',
        `progress to revision ${batch.revision} was reported before ${eventText(pending)}`,
        i,
        batch.revision,
      );
    }
    open = batch.fragment;
    if (!open && batch.events.length > 0 && pending?.kv.mod === batch.events.at(-1)!.kv.mod) {
      report('W3 atomic', `a response ends inside a revision, before ${eventText(pending)}`, i, pending.kv.mod);
    }
  }
  const left = due[at];
  if (left && left.kv.mod <= watch.complete) {
    report('W4 complete', `${eventText(left)} never came`, watch.batches.length, left.kv.mod);
  }
  return violations;

  function report(rule: Rule, message: string, batch: number, revision: number): void {
    violations.push({
      rule,
      message: `${watchText(watch)} (${watch.name}): ${message}`,
      watch: { name: watch.name, batch },
      ops: [],
      revisions: [revision],
      subjects: due.filter(({ kv }) => kv.mod === revision).map(({ kv }) => kv),
    });
  }
}

type DueEvent = KvEvent & { prev: Kv | null };

function expected(watch: WatchRecord, all: readonly (readonly DueEvent[])[], base: number): DueEvent[] {
  const due: DueEvent[] = [];
  for (let i = Math.max(0, watch.start - base - 1); i < all.length; i++) {
    for (const event of all[i]!) {
      if (!inRange(event.kv.key, watch.key, watch.rangeEnd)) continue;
      if (event.type === 'put' ? watch.noPut : watch.noDelete) continue;
      due.push(event);
    }
  }
  return due;
}

/** Returns the events of each revision with their previous values. */
function withPrevious(log: readonly LogRevision[], initial: ReadonlyMap<string, Kv>): readonly (readonly DueEvent[])[] {
  const kvs = new Map(initial);
  return log.map(({ events }): DueEvent[] => {
    const of = events.map((event) => ({ ...event, prev: kvs.get(event.kv.key) ?? null }));
    for (const { type, kv } of events) {
      if (type === 'put') kvs.set(kv.key, kv);
      else kvs.delete(kv.key);
    }
    return of;
  });
}

function same(a: KvEvent, b: KvEvent): boolean {
  return a.type === b.type && sameKv(a.kv, b.kv);
}
