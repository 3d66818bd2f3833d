import { closeSync, fsyncSync, ftruncateSync, openSync, readdirSync, readFileSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { KvChange, KvOpenOptions } from '../util/interfaces/env.js';
import type { OnDamage } from './manifest.js';
import { logRecords, Varints } from './manifest.js';

/*
 * A record of LevelDB's log is one batch (write_batch.cc):
 *
 *   | sequence number of the first change, 8 | number of changes, 4 | changes |         little-endian
 *   change   | 1 | key | value |  or  | 0 | key |       key and value each after their length as a varint
 */
const HEAD_BYTES = 12;

export interface LoggedBatch {
  readonly path: string;
  /** Offset of its record. */
  readonly at: number;
  readonly sequence: number;
  readonly changes: readonly KvChange[];
}

/** Lists the logs of a store's directory from the number `first` on, oldest first. */
function logPaths(dir: string, first: number): string[] {
  const names = readdirSync(dir).filter((name) => /^\d+\.log$/.test(name) && Number.parseInt(name, 10) >= first);
  return names.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10)).map((name) => join(dir, name));
}

/**
 * Reads the batches that are not in tables yet, oldest first. Skips damaged ones, as LevelDB does.
 * @param onDamage gets the place of each damaged record; records with one flipped bit are then mended
 */
export function readLoggedBatches(dir: string, first = 0, onDamage?: OnDamage): LoggedBatch[] {
  const batches: LoggedBatch[] = [];
  for (const path of logPaths(dir, first)) {
    for (const { at, data, isMended } of logRecords(readFileSync(path), onDamage !== undefined)) {
      if (isMended) onDamage?.(`${path} at byte ${at}: a flipped bit was corrected`, false);
      if (data === null || data.length < HEAD_BYTES) onDamage?.(`${path} at byte ${at}: a batch cannot be read`, true);
      else batches.push({ path, at, sequence: data.readUIntLE(0, 6), changes: changesOf(data) });
    }
  }
  return batches;
}

function changesOf(batch: Buffer): KvChange[] {
  const r = new Varints(batch, HEAD_BYTES);
  const changes: KvChange[] = [];
  while (!r.done) {
    const isPut = r.next() === 1;
    changes.push([r.bytes(), isPut ? r.bytes() : null]);
  }
  return changes;
}

/** Cuts the logs of a closed store after the batches that `keep` counts. The caller holds the store's lock. */
export function rewindLogs(dir: string, keep: NonNullable<KvOpenOptions['rewind']>): void {
  const batches = readLoggedBatches(dir);
  const dropped = batches[keep(batches.map(({ changes }) => changes))];
  if (dropped === undefined) return;
  const paths = logPaths(dir, 0);
  for (const path of paths.slice(paths.indexOf(dropped.path) + 1).reverse()) unlinkSync(path);
  const fd = openSync(dropped.path, 'r+');
  try {
    ftruncateSync(fd, dropped.at);
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}
