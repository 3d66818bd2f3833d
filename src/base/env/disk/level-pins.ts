import { fstat, fstatSync, readdirSync } from 'node:fs';
import { BLOCK_BYTES, logRecords } from '../../leveldb/manifest.js';
import type { Unpin } from '../../util/interfaces/env.js';
import type { PinnedFile, RealPathGuard } from './path-guard.js';

/** A file to which LevelDB appends, with its size at the last look. */
interface Followed {
  readonly name: string;
  readonly pin: PinnedFile;
  size: number;
}

/**
 * Pins the files of an open LevelDB that show an older copy: the log has the last batch, the MANIFEST names the log and the tables, and
 * CURRENT names the MANIFEST. LevelDB does not say what it has written, so their ends are read from the files.
 */
export class LevelPins {
  readonly #guard: RealPathGuard;
  readonly #dir: string;
  readonly #unpinDir: Unpin;
  readonly #current: PinnedFile | null;
  readonly #manifest: Followed | null;
  #log: Followed | null = null;
  /** The log before. It shows a copy until the MANIFEST is seen to have its rows. */
  #olderLog: PinnedFile | null = null;
  #isPolling = false;
  #isReleased = false;

  constructor(guard: RealPathGuard, dir: string) {
    this.#guard = guard;
    this.#dir = dir;
    // The directory's pin guards the store while a reopening replaces the files.
    this.#unpinDir = guard.pin(dir);
    // LevelDB replaces CURRENT and the MANIFEST only when it opens a store. Unlike the directory, they also show when it is emptied.
    this.#current = guard.pinFile(`${dir}/CURRENT`, { isReplacedAtOpen: true });
    const name = /^MANIFEST-\d+/.exec(String(this.#current?.end.read(0, 64)))?.[0];
    this.#manifest = name === undefined ? null : this.#pin(name, false);
    this.afterCompaction();
    guard.onPoll.add(this.#poll);
  }

  afterBatch(): void {
    // A batch that is not in this log has begun a new one.
    if (!this.#follow(this.#log)) this.#pinNewestLog();
    this.#followManifest();
  }

  afterCompaction(): void {
    this.#pinNewestLog();
    this.#followManifest();
    // LevelDB has deleted that log, and the pin would keep its space.
    this.#guard.unpin(this.#olderLog);
  }

  release(): void {
    this.#isReleased = true;
    this.#guard.onPoll.delete(this.#poll);
    for (const pin of [this.#olderLog, this.#log?.pin, this.#manifest?.pin, this.#current])
      this.#guard.unpin(pin ?? null);
    this.#unpinDir();
  }

  /** LevelDB's own thread appends to the MANIFEST at any time. The pool looks first, so that a hanging disk blocks only one of its threads. */
  readonly #poll = (): void => {
    if (this.#manifest === null || this.#isPolling) return;
    this.#isPolling = true;
    fstat(this.#manifest.pin.fd, () => {
      this.#isPolling = false;
      if (!this.#isReleased) this.#followManifest();
    });
  };

  #followManifest(): void {
    const manifest = this.#manifest;
    if (manifest === null) return;
    const from = manifest.size - (manifest.size % BLOCK_BYTES);
    if (!this.#follow(manifest)) return;
    // A copy may have taken away edits that were never seen here. LevelDB's next edit then leaves a gap.
    const added = manifest.pin.end.read(from, manifest.size - from) ?? Buffer.alloc(0);
    if ([...logRecords(added)].some(({ data }) => data === null)) this.#guard.loseContent(manifest.pin);
  }

  #pinNewestLog(): void {
    // Windows may list a deleted log while it is open, and a compaction would then count as failed.
    if (!this.#guard.isOn || process.platform === 'win32') return;
    const name = newestLog(this.#dir);
    const older = this.#log;
    if (name === undefined || name === older?.name) return;
    this.#log = this.#pin(name, true);
    this.#guard.unpin(this.#olderLog);
    this.#olderLog = older?.pin ?? null;
  }

  #pin(name: string, mayVanish: boolean): Followed | null {
    const pin = this.#guard.pinFile(`${this.#dir}/${name}`, { isReplacedAtOpen: true, mayVanish, size: 0 });
    const file = pin && { name, pin, size: 0 };
    this.#follow(file);
    return file;
  }

  /** @returns whether the file has grown */
  #follow(file: Followed | null): boolean {
    if (file === null || this.#guard.rejection !== null) return false;
    const size = sizeOf(file.pin.fd);
    if (size <= file.size) return false;
    file.pin.end.advance(size);
    file.size = size;
    return true;
  }
}

/** @returns undefined also after an error, which LevelDB or the guard reports */
function newestLog(dir: string): string | undefined {
  try {
    const logs = readdirSync(dir).filter((name) => /^\d+\.log$/.test(name));
    return logs.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10)).at(-1);
  } catch {
    return undefined;
  }
}

function sizeOf(fd: number): number {
  try {
    return fstatSync(fd).size;
  } catch {
    return 0;
  }
}
