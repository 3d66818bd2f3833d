import type { Rng } from '../../../base/util/rng.js';
import type { Completion, Member, SnapshotFile } from '../../../store/server/index.js';
import { BboltReader } from '../../../store/storage/bbolt/index.js';
import { SimCluster } from '../../env/cluster.js';
import type { Response, SimpleOp } from '../../history/index.js';
import { send } from '../workload/requests.js';

const WITHIN_MS = 30_000;

/** Draws writes and deletions of a few keys, the content of the snapshot. */
export function drawRestored(rng: Rng, keys: number): SimpleOp[] {
  return Array.from({ length: 8 }, (_, i) => {
    const key = `k${String(rng.below(keys)).padStart(3, '0')}`;
    if (i > 0 && rng.chance(1, 5)) return { kind: 'delete', key, rangeEnd: '', prev: false };
    return { kind: 'put', key, value: `restored.${i}`, lease: '0', prev: false };
  });
}

/**
 * Restores every member of a cluster, before its first start, from one snapshot. So no log of this cluster has the
 * entries that wrote those rows. The restore is exact, since the checks of a history count every revision.
 * @param did called with each operation in the snapshot, in order
 */
export function restoreMembers(
  cluster: SimCluster,
  rng: Rng,
  ops: readonly SimpleOp[],
  did: (op: SimpleOp, response: Response) => void,
): void {
  const snapshot = snapshotOf(rng, ops, did);
  let left = cluster.nodes.length;
  for (const node of cluster.nodes) node.restore(readerOf(snapshot), () => left--, 0);
  cluster.run(WITHIN_MS, () => left === 0);
  if (left > 0) throw new Error('the members were not restored in time');
}

/** Runs the operations on a separate cluster and returns a snapshot of it. */
export function snapshotOf(
  rng: Rng,
  ops: readonly SimpleOp[],
  did: (op: SimpleOp, response: Response) => void,
): Buffer {
  const old = new SimCluster({ seed: rng.u32(), size: 1 });
  old.startAll();
  const ask = <T>(what: (member: Member, done: Completion<T>) => void): T => {
    const got: T[] = [];
    const done = { ok: (value: T) => got.push(value), fail: (err: Error) => raise(err) } as Completion<T>;
    old.nodes[0]?.enter((member) => what(member, done));
    old.run(WITHIN_MS, () => got.length > 0);
    if (got.length === 0) throw new Error('the cluster that makes the snapshot does not answer');
    return got[0] as T;
  };
  old.run(WITHIN_MS, () => old.nodes.every((node) => node.ready));
  for (const op of ops)
    did(
      op,
      ask<Response>((member, done) => send(member, op, done)),
    );
  const file = ask<SnapshotFile>((member, done) => member.snapshot(done));
  const pages: Buffer[] = [];
  for (let next: Buffer[] | null = []; next !== null; ) {
    pages.push(...next);
    next = ask<Buffer[] | null>((_member, done) =>
      file.next((err, more) => (err === null ? done.ok(more) : raise(err))),
    );
  }
  file.close();
  return Buffer.concat(pages);
}

export function readerOf(bytes: Buffer): BboltReader {
  return new BboltReader({ size: bytes.length, read: (offset, length) => bytes.subarray(offset, offset + length) });
}

function raise(err: Error): never {
  throw err;
}
