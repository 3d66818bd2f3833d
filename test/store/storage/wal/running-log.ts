import type { IoCallback } from '../../../../src/base/util/interfaces/env.js';
import type { Entry, HardState } from '../../../../src/base/wire/index.js';
import type { WalError, WalOptions } from '../../../../src/store/storage/wal/index.js';
import { segmentsAmong, Wal } from '../../../../src/store/storage/wal/index.js';
import { DIR, entry, IDENTITY, saveNow } from './harness.js';
import { WatchedDisk } from './watched-disk.js';

/** A new log on a watched disk, by default with segments of 1 KiB. */
export function runningLog(options: WalOptions = {}) {
  const disk = new WatchedDisk();
  const wal = Wal.create(disk, DIR, IDENTITY, { segmentBytes: 1024, ...options });
  /** What the callbacks of `answer` were told, in their order: `name: ok`, or the name and the error's code. */
  const answers: string[] = [];
  const answer =
    (name: string): IoCallback =>
    (err) =>
      void answers.push(`${name}: ${err === null ? 'ok' : (err as WalError).code}`);
  const save = (state: HardState | null, entries: Entry[] = [], sync = true): void => {
    const err = saveNow(disk.time, wal, state, entries, sync);
    if (err !== null) throw err;
  };
  /** Saves the entries 1 to `count`, of which each fills a segment. */
  const fill = (count: number): void => {
    for (let index = 1; index <= count; index++) save(null, [entry(index, 1, 1024)]);
  };
  /** The segments in the folder, as `sequence-index`. */
  const segments = (): string =>
    segmentsAmong(disk.list(DIR))
      .map((s) => `${s.sequence}-${s.index}`)
      .join(' ');
  return { disk, time: disk.time, wal, answers, answer, save, fill, segments };
}
