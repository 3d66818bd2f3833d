import type { RealEnv } from '../../base/env/real-env.js';
import { isoTime } from '../../base/util/text/iso-time.js';
import type { Archive, Catalog, Task } from '../../store/embed/offline.js';
import { rangeText, runTask } from '../../store/embed/offline.js';
import { formatBytes } from '../terminal/format-bytes.js';
import { done } from './env.js';

export function finish<T>(task: Task<T>): Promise<T> {
  return done<T>((cb) => runTask(task, cb));
}

/** An open backup, with the histories that the command is to work on. */
export interface OpenBackup {
  readonly env: RealEnv;
  readonly url: string;
  readonly archive: Archive;
  readonly catalogs: readonly Catalog[];
}

function summaryText({ snapshots, logFiles, bytes, unencryptedFiles }: Catalog): string {
  const unencrypted = unencryptedFiles > 0 ? `, unencrypted files: ${unencryptedFiles}` : '';
  return `snapshots: ${snapshots.length}, log files: ${logFiles}, ${formatBytes(bytes)}${unencrypted}`;
}

export function listText(catalogs: readonly Catalog[]): string {
  const lines = catalogs.flatMap((catalog) => [
    `history ${catalog.history} (${summaryText(catalog)})`,
    ...catalog.ranges.flatMap(({ from, to }, i, ranges) => {
      const before = ranges[i - 1]?.to;
      const gap =
        before && `  gap after revision ${before.revision}, from ${isoTime(before.time)} to ${isoTime(from.time)}`;
      return [...(gap ? [gap] : []), `  ${rangeText({ from, to })}`];
    }),
  ]);
  return lines.map((line) => `${line}\n`).join('');
}
