import fc from 'fast-check';
import type {
  DeleteRangeRequest,
  PutRequest,
  TxnRequest,
  WatchCreateRequest,
} from '../../../../src/base/wire/index.js';
import { checkTxn } from '../../../../src/store/mvcc/index.js';
import { CheckedStream } from './checked-stream.js';
import { TestStore } from './harness.js';
import type { Bounds } from './model.js';
import { anyDelete, anyPut, anyTxn, anyWatch, resolveRevisionOffset, resolveTxn } from './requests.js';
import { Twin } from './twin.js';

/** Steps that both members apply, and events of the member behind. */
export type SnapshotStep =
  | { do: 'put'; req: PutRequest }
  | { do: 'delete'; req: DeleteRangeRequest }
  | { do: 'txn'; req: TxnRequest }
  | { do: 'compact'; back: number }
  | { do: 'watch'; req: WatchCreateRequest }
  | { do: 'progress' }
  | { do: 'full' }
  | { do: 'resume' }
  | { do: 'run'; tasks: number }
  | { do: 'pause' }
  | { do: 'replay' }
  | { do: 'install'; loading: number };

export const anySnapshotStep: fc.Arbitrary<SnapshotStep> = fc.oneof(
  { weight: 10, arbitrary: fc.record({ do: fc.constant('put' as const), req: anyPut }) },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('delete' as const), req: anyDelete }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('txn' as const), req: anyTxn }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('compact' as const), back: fc.integer({ min: 0, max: 8 }) }) },
  { weight: 5, arbitrary: fc.record({ do: fc.constant('watch' as const), req: anyWatch }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('progress' as const) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('full' as const) }) },
  { weight: 2, arbitrary: fc.record({ do: fc.constant('resume' as const) }) },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('run' as const), tasks: fc.integer({ min: 1, max: 4 }) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('pause' as const) }) },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('replay' as const) }) },
  { weight: 3, arbitrary: fc.record({ do: fc.constant('install' as const), loading: fc.nat(5) }) },
);

/**
 * A leader and a follower with one watch stream. While the follower is paused it misses entries; then it either
 * applies them, or gets the leader's rows as a snapshot. Its watchers must hear of every revision once, in order.
 */
export class SnapshotModel {
  readonly #leader: TestStore;
  readonly #follower: TestStore;
  readonly #twin = new Twin();
  readonly #stream: CheckedStream;
  readonly #missed: ((member: TestStore) => void)[] = [];
  #paused = false;

  constructor(options: Bounds) {
    this.#leader = new TestStore();
    this.#follower = new TestStore(options);
    this.#stream = new CheckedStream(
      () => this.#follower.store,
      () => this.#twin,
      { ...options, defer: this.#follower.loop.defer },
    );
  }

  /** The revision from which the distances in a step count. */
  revisionFor(step: SnapshotStep): number {
    return step.do === 'watch' ? this.#follower.store.currentRev : this.#twin.rev;
  }

  step(step: SnapshotStep): void {
    const twin = this.#twin;
    const follower = this.#follower;
    switch (step.do) {
      case 'put':
        twin.put(step.req);
        this.#apply((member) => member.apply((store) => store.applyPut(step.req)));
        break;
      case 'delete':
        twin.deleteRange(step.req);
        this.#apply((member) => member.apply((store) => store.applyDeleteRange(step.req)));
        break;
      case 'txn': {
        const req = resolveTxn(step.req, twin.rev);
        if (checkTxn(req, 128) !== null) return;
        twin.txn(req);
        this.#apply((member) => member.apply((store) => store.applyTxn(req)));
        break;
      }
      case 'compact': {
        const revision = twin.rev - step.back;
        twin.compact(revision);
        this.#apply((member) => member.apply((store) => store.applyCompact(revision)));
        break;
      }
      case 'watch': {
        const startRevision = resolveRevisionOffset(step.req.startRevision, follower.store.currentRev);
        this.#stream.create({ ...step.req, startRevision });
        break;
      }
      case 'progress':
        this.#stream.progress();
        break;
      case 'full':
        this.#stream.sink.freeze();
        break;
      case 'resume':
        this.#stream.sink.thaw();
        break;
      case 'run':
        follower.loop.run(step.tasks);
        break;
      case 'pause':
        this.#paused = true;
        break;
      case 'replay':
        this.#paused = false;
        for (const entry of this.#missed.splice(0)) entry(follower);
        break;
      case 'install':
        this.#paused = false;
        this.#missed.length = 0;
        // The snapshot lacks what the leader has compacted.
        this.#stream.mayLoseTo(twin.compactRev);
        follower.restore(this.#leader.snapshot(follower.loop), () => follower.loop.run(step.loading));
        break;
    }
  }

  settle(): void {
    for (const entry of this.#missed.splice(0)) entry(this.#follower);
    this.#stream.sink.thaw();
    this.#follower.loop.run();
    this.#stream.checkComplete();
  }

  #apply(entry: (member: TestStore) => void): void {
    entry(this.#leader);
    if (this.#paused) this.#missed.push(entry);
    else entry(this.#follower);
  }
}
