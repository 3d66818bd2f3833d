import type { DiskFile, Env } from '../../../../base/util/interfaces/env.js';
import type { SnapshotSink } from '../../../peer/index.js';
import type { SnapshotMeta } from '../../../raft/index.js';
import { BboltReader, blockReader, FilePin } from '../../../storage/bbolt/index.js';
import { exportSnapshot } from '../../../storage/snapshot/index.js';
import { confStateJson } from '../../state/conf-changes.js';
import { memberRowsOf } from './v2-store.js';

/** Contents of an etcd leader's MsgSnap. */
type DatabaseMeta = SnapshotMeta & { readonly v2Store: string };

/** Size of each read from the file, in bytes. */
const READ_BYTES = 256 << 10;

/**
 * Receives an etcd database. bbolt's pages do not arrive in a usable order, so they are written to a file first. The rows are
 * then passed on as a Keel snapshot, whose import checks and installs them.
 */
export class DatabaseSink implements SnapshotSink {
  readonly #env: Env;
  readonly #path: string;
  readonly #meta: DatabaseMeta;
  readonly #rows: SnapshotSink;
  readonly #file: DiskFile;
  #isOver = false;

  /** @param path of the file, which is removed at the end */
  constructor(env: Env, path: string, meta: DatabaseMeta, rows: SnapshotSink) {
    this.#env = env;
    this.#path = path;
    this.#meta = meta;
    this.#rows = rows;
    this.#file = env.disk.open(path, { create: true });
  }

  write(chunk: Buffer, cb: (err: Error | null) => void): void {
    this.#file.write(this.#file.size, [chunk]);
    this.#file.flushed(cb);
  }

  end(cb: (err: Error | null) => void): void {
    const finish = (err: Error | null): void => {
      if (err !== null) this.#rows.abort();
      this.#discard();
      cb(err);
    };
    const { index, term, confState, v2Store } = this.#meta;
    let pin: FilePin;
    try {
      const reader = new BboltReader(blockReader(this.#env.disk, this.#path, READ_BYTES));
      const position = { index, term, confState: Buffer.from(confStateJson(confState)) };
      pin = new FilePin(reader, position, this.#env.timers, memberRowsOf(v2Store));
    } catch (err) {
      return finish(err as Error);
    }
    pin.measure((err) => {
      if (err !== null || this.#isOver) return finish(err ?? new Error('snapshot: aborted'));
      const rows = exportSnapshot(pin, this.#env.timers);
      const pass = (): void =>
        rows.next((readError, chunk) => {
          if (readError !== null) return finish(readError);
          if (chunk === null) return this.#rows.end(finish);
          this.#rows.write(chunk, (writeError) => (writeError === null ? pass() : finish(writeError)));
        });
      pass();
    });
  }

  abort(): void {
    this.#rows.abort();
    this.#discard();
  }

  #discard(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#file.close(() => this.#env.disk.discard(this.#path, () => {}));
  }
}
