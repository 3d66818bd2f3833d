import { decodeInternalRequest } from '../../base/wire/index.js';
import type { CallOptions } from '../../client/core/transport.js';
import { EntryType } from '../../store/raft/index.js';
import { UnaryCall } from '../../store/rpc/call.js';
import type { Member } from '../../store/server/index.js';
import { writesKeys } from '../history/subjects.js';
import type { ClientCall } from './report.js';

/** The metadata that carries the number of an attempt to its member. */
const ATTEMPT = 'keel-sim-attempt';

/**
 * Finds out from the members what became of the writes whose outcome their clients never learned. A retry may have the same bytes as the
 * first attempt, so each attempt is followed by its number to the id of its proposal, and by that id to its log entry.
 */
export class AppliedWrites {
  /** The index is the number of the attempt. */
  readonly #attempts: ClientCall[] = [];
  readonly #proposed = new Map<bigint, ClientCall>();
  /** The revision that each applied attempt has made, or null if it has changed nothing. */
  readonly #revisions = new Map<ClientCall, number | null>();

  /** Returns the options with which the call must be sent. */
  follow(call: ClientCall, options: CallOptions): CallOptions {
    if (!writesKeys(call)) return options;
    const number = this.#attempts.push(call) - 1;
    return { ...options, metadata: { ...options.metadata, [ATTEMPT]: String(number) } };
  }

  observe(member: Member): void {
    const { proposals, applier, slowApplies } = member.inside;
    const hold = proposals.hold.bind(proposals);
    proposals.hold = (id, data, done, now, ctx, ...rest) => {
      const call = ctx instanceof UnaryCall ? this.#attempts[Number(ctx.metadata(ATTEMPT))] : undefined;
      if (call !== undefined) this.#proposed.set(decodeInternalRequest(data).id, call);
      return hold(id, data, done, now, ctx, ...rest);
    };

    let revisionBefore = member.revision;
    const apply = applier.apply.bind(applier);
    applier.apply = (entries) => {
      revisionBefore = member.revision;
      return apply(entries);
    };
    // The applier calls this method after each entry, even if the entry has needed several turns.
    const applied = slowApplies.applied.bind(slowApplies);
    slowApplies.applied = (entry, ...rest) => {
      if (entry.type === EntryType.NORMAL && entry.dataBytes > 0)
        this.#noteApplied(entry.data, member.revision > revisionBefore ? member.revision : null);
      revisionBefore = member.revision;
      applied(entry, ...rest);
    };
  }

  /** Sets the `effect` of each write whose outcome is unknown. */
  resolve(): void {
    for (const call of this.#attempts) {
      if (call.outcome !== 'unknown') continue;
      const revision = this.#revisions.get(call);
      if (revision === undefined) call.effect = 'it was not applied';
      else if (revision === null) call.effect = 'it reached the store, and changed nothing';
      else call.effect = `it was applied at revision ${revision}`;
    }
  }

  #noteApplied(data: Buffer, revision: number | null): void {
    const call = this.#proposed.get(decodeInternalRequest(data).id);
    if (call !== undefined && !this.#revisions.has(call)) this.#revisions.set(call, revision);
  }
}
