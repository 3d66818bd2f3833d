import { crc32c } from '../../../../base/util/bytes/crc32c.js';
import type { Env } from '../../../../base/util/interfaces/env.js';
import type { ObjectStore } from '../../../../base/util/interfaces/object-store.js';
import type { Task } from '../../../../base/util/time/task.js';
import { wait } from '../../../../base/util/time/task.js';
import type { BackendPin, StoredBackend } from '../../../storage/backend/index.js';
import type { SnapshotExport } from '../../../storage/snapshot/index.js';
import { exportSnapshot } from '../../../storage/snapshot/index.js';
import { chunksOf, sourceOf } from '../layout/file-bytes.js';
import { snapshotName, sumName } from '../layout/layout.js';
import { snapshotBytes } from '../layout/snapshot-file.js';
import type { Clocks } from './clocks.js';
import type { Heartbeat } from './heartbeat.js';
import type { Moment, Tail } from './tail.js';

export interface SnapshotParts {
  readonly env: Env;
  readonly store: ObjectStore;
  readonly backend: StoredBackend;
  readonly tail: Tail;
  readonly clocks: Clocks;
  readonly heartbeat: Heartbeat;
  readonly divergence: { isDisputed(index: number): Task<boolean> };
}

const DISPUTED =
  'the data of this member differs from that of another voter, so it writes no snapshot; see "Members disagree" in the troubleshooting page';

/** Writes a snapshot of the store as it is now. @returns the name of its file */
export function* writeSnapshot(parts: SnapshotParts, history: string, keys: readonly string[]): Task<string> {
  const { env, backend, tail, clocks, heartbeat, divergence } = parts;
  const { pin, moment } = yield* pinStore(backend, tail);
  const source = exportSnapshot(pin, env.timers);
  try {
    // The store is pinned first, so that the backup of a new cluster begins before its first write.
    if (!clocks.knowsDestination) yield* heartbeat.beat();
    if (yield* divergence.isDisputed(pin.index)) throw new Error(DISPUTED);
    const name = snapshotName(history, clocks.mark(moment), env.crypto.randomBytes(4).toString('hex'), keys.length > 0);
    yield* uploadSnapshot({ ...parts, recipients: keys }, source, name);
    return name;
  } finally {
    source.close();
  }
}

/** Flushes and pins the store. Entries are still applied during the flush, so the pin's moment is known only afterwards. */
export function* pinStore(backend: StoredBackend, tail: Tail): Task<{ pin: BackendPin; moment: Moment }> {
  const moments = [tail.last];
  let isWanted = true;
  tail.onApplied = (moment) => moments.push(moment);
  try {
    yield* wait((done) => backend.flush(done));
    const pin = yield* wait<BackendPin>((done) =>
      backend.pin((err, made) => (isWanted ? done(err, made) : made?.close())),
    );
    const moment = moments.find(({ index }) => index === pin.index);
    if (moment !== undefined) return { pin, moment };
    pin.close();
    throw new Error('a snapshot from the leader has replaced the store');
  } finally {
    isWanted = false;
    tail.onApplied = null;
  }
}

/** Writes a snapshot file and its sum. */
export function* uploadSnapshot(
  { env, store, recipients }: { env: Env; store: ObjectStore; recipients: readonly string[] },
  source: SnapshotExport,
  name: string,
): Task<void> {
  const packed = chunksOf(env.packer.pack(sourceOf(snapshotBytes(source)), recipients));
  const upload = store.upload(name);
  const sum = { size: 0, crc: 0 };
  let isFinished = false;
  try {
    for (;;) {
      const chunk = yield* packed();
      if (chunk === null) break;
      sum.size += chunk.length;
      sum.crc = crc32c(chunk, sum.crc) >>> 0;
      yield* wait((done) => upload.write(chunk, done));
    }
    // Write the .sum file first, so that no member sees the snapshot without it.
    yield* wait((done) => store.put(sumName(name, sum), Buffer.alloc(0), done));
    yield* wait((done) => upload.finish(done));
    isFinished = true;
  } finally {
    if (!isFinished) upload.abort();
  }
}
