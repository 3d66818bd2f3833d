import { Ranking } from '../../../base/store/usage.js';
import { bytePrefixEnd } from '../../../base/util/bytes/prefix-end.js';
import type { Env } from '../../../base/util/interfaces/env.js';
import type { UsageRequest } from '../../../base/wire/index.js';
import type { KeyRange } from '../../auth/index.js';
import type { MvccStore } from '../../mvcc/index.js';
import type { CallContext, Completion, UsageResult } from '../api.js';
import { refusal } from '../errors.js';
import type { AuthGate } from './auth-gate.js';
import type { ReadRequests } from './reads.js';

export interface UsageParts {
  readonly env: Env;
  readonly mvcc: MvccStore;
  readonly gate: AuthGate;
  readonly reads: ReadRequests;
}

/** Bytes of the names that a count may hold. A key without a slash is its own name. */
const NAME_BYTES_MAX = 32 << 20;

/** Serves Keel.Usage. Each turn does one slice of the oldest call, so that many calls take no more of a turn or of the memory than one. */
export class UsageReads {
  readonly #parts: UsageParts;
  /** Each function does a slice of a call, and returns whether the call has ended. */
  readonly #queue = new Set<() => boolean>();

  constructor(parts: UsageParts) {
    this.#parts = parts;
  }

  read(request: UsageRequest, ctx: CallContext, done: Completion<UsageResult>): void {
    const { reads, gate, env } = this.#parts;
    reads.whenCurrent(done, () =>
      gate.toReadParts(request.prefix, bytePrefixEnd(request.prefix), ctx, done, (parts, isPartial) => {
        if (this.#queue.size === 0) env.timers.defer(this.#step);
        this.#queue.add(this.#slicesOf(request, parts, isPartial, ctx, done));
      }),
    );
  }

  #slicesOf(
    { prefix, depth, limit }: UsageRequest,
    parts: readonly KeyRange[],
    isPartial: boolean,
    ctx: CallContext,
    done: Completion<UsageResult>,
  ): () => boolean {
    const { mvcc, gate } = this.#parts;
    const authRevision = gate.revision;
    const wasEnabled = gate.enabled;
    const ranking = new Ranking(limit);
    const count = mvcc.countUsage({ prefix, depth, parts }, ranking);
    return () => {
      if (mvcc.closed) done.fail(refusal('ERR_STOPPED'));
      else if (ctx.isOver === true) done.fail(refusal('ERR_CANCELED'));
      else if (ranking.nameBytes > NAME_BYTES_MAX) done.fail(refusal('ERR_READ_TOO_LARGE'));
      else {
        const next = count.next();
        if (next.done !== true) return false;
        // The caller may have lost a permission during the count.
        const hasChanged = gate.revision !== authRevision || gate.enabled !== wasEnabled;
        const refused = hasChanged
          ? parts.map(({ begin, end }) => gate.refusalToRead(ctx, begin, end ?? '\0')).find((err) => err !== null)
          : undefined;
        if (refused) done.fail(refused);
        else done.ok({ revision: next.value, ranking, isPartial });
      }
      return true;
    };
  }

  readonly #step = (): void => {
    const [slice] = this.#queue;
    if (slice?.()) this.#queue.delete(slice);
    if (this.#queue.size > 0) this.#parts.env.timers.defer(this.#step);
  };
}
