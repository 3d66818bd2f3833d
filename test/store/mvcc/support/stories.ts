import type { KeyValue } from '../../../../src/base/wire/index.js';
import { decodeKeyValue, encodeKeyValue, makeKeyValue } from '../../../../src/base/wire/index.js';
import type { CheckpointFacts, CheckpointSource } from '../../../../src/store/mvcc/index.js';
import { encodeRevision } from '../../../../src/store/mvcc/index.js';
import type { Backend } from '../../../../src/store/storage/backend/index.js';
import { Bucket } from '../../../../src/store/storage/backend/index.js';
import type { TestOptions } from './harness.js';
import { MemoryWorld, TestStore } from './harness.js';
import { blocksOf } from './indexes.js';
import { opDel, opPut, range, txn } from './requests.js';

/**
 * Applies one revision for each word of a story. `a` puts the key a, `a=1` gives it a value, `-a` deletes it, and
 * `a,-b` does both in one transaction.
 */
export function tell(subject: TestStore, story: string): TestStore {
  for (const word of story.split(' ').filter(Boolean)) {
    const success = word
      .split(',')
      .map((op) => (op.startsWith('-') ? opDel(op.slice(1)) : opPut(...(op.split('=') as [string, string]))));
    subject.apply((store) => store.applyTxn(txn({ success })));
  }
  return subject;
}

/** A new store after a story, whose first word is revision 2. */
export function storeAfter(story: string, options: TestOptions = {}): TestStore {
  return tell(new TestStore({ ...options }), story);
}

/** Compacts, and runs the loop until it rests. */
export function compact(subject: TestStore, revision: number): void {
  subject.apply((store) => store.applyCompact(revision));
  subject.loop.run();
}

/** The current keys and values, as in `a=1 b=2`. */
export function contentOf(subject: TestStore, revision = 0): string {
  const result = subject.store.range(range({ key: '\0', rangeEnd: '\0', revision }));
  return typeof result === 'string' ? result : textOf(result.kvs);
}

/** Keys and values of rows, as in `a=1 b`. */
export function textOf(rows: readonly Buffer[]): string {
  const kvs = rows.map((row) => decodeKeyValue(row));
  return kvs.map(({ key, value }) => (value.length === 0 ? key : `${key}=${value}`)).join(' ');
}

/** Names a row by its revision: `5.0`, or `5.0t` for a tombstone. */
export function nameOfRow(key: Buffer): string {
  return `${key.readUIntBE(2, 6)}.${key.readUIntBE(11, 6)}${key.length > 17 ? 't' : ''}`;
}

/** Inverse of `nameOfRow`. */
export function keyOfRow(name: string): Buffer {
  const [main, sub] = name.split('.').map((part) => Number.parseInt(part, 10));
  return encodeRevision(main!, sub!, { isTombstone: name.endsWith('t') });
}

/** Names of the rows in the backend, as in `2.0 3.0t`. First runs the loop until it rests. */
export function rowsOf({ backend, loop }: TestStore): string {
  let names = '';
  loop.run();
  backend.scan(Bucket.key, Buffer.alloc(1), Buffer.from([0xff])).next(1_000_000, (_err, rows) => {
    names = rows.map(([key]) => nameOfRow(key)).join(' ');
  });
  loop.run();
  return names;
}

export function rowOf(kv: Partial<KeyValue>): Buffer {
  return encodeKeyValue({ ...makeKeyValue(), ...kv });
}

/** Opens a store over rows that `fill` has written. */
export function storeOver(fill: (backend: Backend) => void, options: TestOptions = {}): TestStore {
  const world = new MemoryWorld();
  fill(world.open());
  world.open().setApplied(1, 1);
  return new TestStore({ ...options }, world);
}

export interface Checkpoint extends CheckpointFacts {
  /** Null stands for a damaged block. */
  readonly blocks: readonly (Buffer | null)[];
}

/** Writes a whole checkpoint, and tells the store that it is durable. @param meanwhile runs after the walk has begun */
export function takeCheckpoint({ store }: TestStore, meanwhile: () => void = () => {}): Checkpoint {
  const walk = store.checkpoint()!;
  meanwhile();
  const blocks = blocksOf(walk);
  walk.close();
  store.checkpointed(walk.revision);
  return { revision: walk.revision, compacted: walk.compacted, blocks };
}

/** Offers a checkpoint once. @param refusals gets the reason if the checkpoint is not used */
export function sourceOf(
  checkpoint: Checkpoint,
  defer: (fn: () => void) => void,
  refusals: string[],
): CheckpointSource {
  const blocks = [...checkpoint.blocks];
  return { ...checkpoint, next: (cb) => defer(() => cb(blocks.shift())), refuse: (why) => refusals.push(why) };
}

/** Flushes and starts again, with nothing in the cache. @returns the reasons why the checkpoint was not used */
export function restart(subject: TestStore, checkpoint?: Checkpoint): string[] {
  const refusals: string[] = [];
  subject.backend.flush();
  Object.assign(subject.options, { checkpoint: checkpoint && sourceOf(checkpoint, subject.loop.defer, refusals) });
  subject.crash();
  return refusals;
}

/** Calls a function that answers by callback, and runs the loop. @returns the arguments of each callback */
export function answersOf(
  subject: Pick<TestStore, 'loop'>,
  call: (cb: (...args: unknown[]) => void) => void,
): unknown[][] {
  const answers: unknown[][] = [];
  call((...args) => void answers.push(args));
  subject.loop.run();
  return answers;
}
