import type { Rng } from '../../../base/util/rng.js';
import type { SimNode } from '../../env/node.js';

/** Kills a member and damages its stored log or store. @returns a description for the timeline */
export function rotAtRest(node: SimNode, rng: Rng): string {
  node.crash('process');
  node.rotten = true;
  const root = node.config.dataDir;
  if (rng.chance(1, 2)) {
    const dirs = node.disk.list(`${root}/member/keel`).filter((name) => name.startsWith('db-'));
    if (dirs.length > 0) {
      const store = `${root}/member/keel/${rng.pick(dirs)}`;
      const values = node.disk.list(store).filter((name) => name.endsWith('.val'));
      if (values.length > 0 && rng.chance(1, 2)) return rotValues(node, `${store}/${rng.pick(values)}`, rng);
      const key = node.stores.rot(store);
      return `rot in the store of ${node.name}, row ${key?.toString('hex')}`;
    }
  }
  if (node.lostPower) return spared(node);
  const dir = `${root}/member/wal`;
  const files = node.disk.list(dir).filter((name) => name.endsWith('.wal'));
  if (files.length === 0) return `no log of ${node.name} to damage`;
  const path = `${dir}/${rng.pick(files)}`;
  const offset = rng.below(written(node, path));
  if (rng.chance(1, 4)) node.disk.zeroSector(path, Math.floor(offset / 512) * 512);
  else node.disk.flipBit(path, offset, rng.below(8));
  return `rot in ${path} at ${offset}`;
}

function rotValues(node: SimNode, path: string, rng: Rng): string {
  const size = node.disk.size(path);
  if (size === 0 || rng.chance(1, 5)) {
    node.disk.unlink(path);
    return `${path} is lost`;
  }
  const offset = rng.below(size);
  if (rng.chance(1, 4)) node.disk.zeroSector(path, Math.floor(offset / 512) * 512);
  else node.disk.flipBit(path, offset, rng.below(8));
  return `rot in ${path} at ${offset}`;
}

/** Kills a member and damages one of the last records of its log, which it has acknowledged. */
export function rotTail(node: SimNode, rng: Rng): string {
  node.crash('process');
  node.rotten = true;
  if (node.lostPower) return spared(node);
  const path = newestLog(node);
  if (path === null) return `no log of ${node.name} to damage`;
  const end = written(node, path);
  const offset = Math.max(0, end - 1 - rng.below(Math.min(end, rng.pick([100, 400, 1500, 4000]))));
  node.disk.flipBit(path, offset, rng.below(8));
  return `rot in ${path} at ${offset}, ${end - offset} bytes before its end`;
}

/** Kills a member, and undoes the write that its disk has remembered. @returns lines for the timeline */
export function loseWrite(node: SimNode, shift: number): string[] {
  node.crash('process');
  if (node.lostPower) return [spared(node)];
  return node.disk.undo(shift).map((what) => `not written on ${node.name}: ${what}`);
}

/** After a power cut the mark may lag, and damage behind it cannot be told from a torn write (store/storage/wal/DESIGN.md). */
function spared(node: SimNode): string {
  return `the log of ${node.name} is spared, since it has not been opened after a power cut`;
}

function newestLog(node: SimNode): string | null {
  const dir = `${node.config.dataDir}/member/wal`;
  const last = node.disk
    .list(dir)
    .filter((name) => name.endsWith('.wal'))
    .at(-1);
  return last === undefined ? null : `${dir}/${last}`;
}

/** Returns the bytes up to the last that is not zero, since segments are preallocated. */
function written(node: SimNode, path: string): number {
  const bytes = node.disk.read(path, 0, node.disk.size(path));
  let end = bytes.length;
  while (end > 1 && bytes[end - 1] === 0) end--;
  return end;
}
