/** Collects the calls of a seed for its report. Most of its clients call members directly, without a dialer. */
import type { Completion, Member } from '../../../store/server/index.js';
import type { Subject, Violation } from '../../history/index.js';
import { subjectsOf } from '../../history/subjects.js';
import { watchText } from '../../history/watch.js';
import { answerText, eventsText, opText } from '../../history/words.js';
import type { Recorder } from '../../report/recorder.js';
import type { ClientCall } from '../../report/report.js';
import { deleteText, getText, putText, subjectsOfRequest, txnRequestText } from '../../report/wire-words.js';
import type { History } from '../workload/history.js';

/** Methods of a member that take a Completion last, with the words for their first argument. */
type Methods = { readonly [Name in keyof Member]?: (first: never) => string };

export const KEY_METHODS: Methods = { put: putText, range: getText, deleteRange: deleteText, txn: txnRequestText };

export const OTHER_METHODS: Methods = {
  compact: ({ revision }: { revision: number }) => `compact at revision ${revision}`,
  leaseGrant: ({ id }: { id: bigint }) => `grant lease ${id}`,
  leaseRenew: (id: bigint) => `renew lease ${id}`,
  leaseRevoke: (id: bigint) => `revoke lease ${id}`,
  memberAdd: ({ peerUrls }: { peerUrls: string[] }) => `add a member at ${peerUrls}`,
  memberRemove: (id: bigint) => `remove member ${id.toString(16)}`,
  memberPromote: (id: bigint) => `promote member ${id.toString(16)}`,
  moveLeader: (id: bigint) => `move the leadership to ${id.toString(16)}`,
  defragment: () => 'defragment',
};

function subjectsAtMember(method: string, first: unknown): Subject[] {
  if (method === 'leaseRenew' || method === 'leaseRevoke') return [{ lease: String(first), isChanged: true }];
  return subjectsOfRequest(method[0]!.toUpperCase() + method.slice(1), first);
}

/** Records calls as they arrive at a member, which cannot tell their clients apart. */
export function recordAtMember(recorder: Recorder, name: string, member: Member, methods: Methods): void {
  for (const [method, textOf] of Object.entries(methods)) {
    const original = member[method as keyof Member] as (...args: unknown[]) => void;
    const recorded = (...args: unknown[]): void => {
      const { end } = recorder.call(
        `callers of ${name}`,
        '',
        textOf(args[0] as never),
        subjectsAtMember(method, args[0]),
      );
      const done = args.pop() as Completion<{ revision?: number; ttl?: number } | undefined>;
      original.call(member, ...args, {
        applied: (result) => done.applied?.(result),
        ok(result) {
          const { revision, ttl } = result ?? {};
          end('ok', `${ttl === undefined ? 'ok' : `TTL ${ttl} s`}${revision ? `, revision ${revision}` : ''}`);
          done.ok(result);
        },
        fail(err) {
          end('unknown', err.code);
          done.fail(err);
        },
      } satisfies typeof done);
    };
    Object.assign(member, { [method]: recorded });
  }
}

/** Returns the calls and watch responses of a history, and marks those that the violation names. */
export function callsOf({ records, watches }: History, violation: Violation | undefined): ClientCall[] {
  const calls = records.map((record): ClientCall => {
    const { id, op, response, outcome } = record;
    const endUs = outcome === 'unknown' ? record.gaveUp : record.return;
    const ttl = response?.kind === 'lease' && response.ttl > 0 ? `, TTL ${Math.round(response.ttl / 1e6)} s` : '';
    return {
      client: `client ${record.client}`,
      member: record.member,
      startMs: record.invoke / 1000,
      endMs: endUs === undefined ? null : endUs / 1000,
      request: opText(op),
      subjects: subjectsOf(op),
      answer: answerText(record) + ttl,
      outcome,
      isMarked: violation?.ops.includes(id) ?? false,
    };
  });
  for (const watch of watches) {
    const [client = '', member = ''] = watch.name.replace(/\/\d+/, '').split(' at ');
    const blamed = violation?.watch?.name === watch.name ? violation.watch.batch : null;
    const add = (answer: string, isMarked: boolean, atUs = 0): void => {
      const ms = atUs / 1000;
      calls.push({
        client,
        member,
        startMs: ms,
        endMs: ms,
        request: watchText(watch),
        subjects: [{ key: watch.key, rangeEnd: watch.rangeEnd }],
        answer,
        outcome: 'ok',
        isMarked,
      });
    };
    add('created', blamed !== null, watch.at);
    for (const [i, { events, revision, at }] of watch.batches.entries()) {
      add(`${events.length > 0 ? eventsText(events) : 'progress'}, revision ${revision}`, i === blamed, at);
    }
  }
  return calls;
}
