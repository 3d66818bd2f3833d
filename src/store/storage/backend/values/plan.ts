import type { ValueFile } from './catalog.js';

/** Files that a store may have, beside four for each full file's worth of bytes. */
const SPARE_FILES = 16;

export interface PlanInput {
  readonly files: readonly ValueFile[];
  /** Size of a full file. */
  readonly fileBytes: number;
  /** Files that must lose every deleted byte, for a defragmentation. */
  readonly doubted: ReadonlySet<number>;
  /** Files that cannot be rewritten, because the disk has no room for a copy. */
  readonly stuck: ReadonlySet<number>;
  isHeld(number: number): boolean;
}

/** Neighbouring files that are to become one. If the disk has no room for that, `worst` alone is made smaller. */
export interface Plan {
  readonly sources: readonly ValueFile[];
  readonly worst: ValueFile;
  /** Whether the purpose is to have fewer files, and not to free bytes. */
  readonly isMerge: boolean;
}

export function liveBytes({ size, dead }: ValueFile): number {
  return Math.max(0, size - dead);
}

/** Whether a third of a file is dead. Files so hold at most half as much again as their rows. */
export function isSparse({ size, dead }: ValueFile): boolean {
  return 3 * dead >= size;
}

/**
 * Chooses the next files to work on: the one with the smallest fraction of live bytes, so that dead files, which need no copy,
 * go first. When no file is sparse but there are too many, it chooses the two smallest neighbours.
 * @returns null if the files are within their bounds
 */
export function plan(input: PlanInput): Plan | null {
  const { files, doubted, stuck, isHeld } = input;
  // A slow reader would keep the old file beside each copy. Waiting until two thirds are dead makes the copies shrink fast.
  const pays = (file: ValueFile) => isSparse(file) && (3 * file.dead >= 2 * file.size || !isHeld(file.number));
  // A defragmentation does not wait for files that became sparse after it began.
  const isWanted = (file: ValueFile) =>
    doubted.size > 0 ? doubted.has(file.number) || liveBytes(file) === 0 : pays(file);
  let worst: ValueFile | null = null;
  for (const file of files) {
    if (stuck.has(file.number) || !isWanted(file)) continue;
    if (worst === null || file.dead / file.size > worst.dead / worst.size) worst = file;
  }
  if (worst === null) return planMerge(input);
  const at = files.indexOf(worst);
  if (liveBytes(worst) > 0) return { sources: widened(input, at, at + 1), worst, isMerge: false };
  let to = at + 1;
  while (to < files.length && liveBytes(files[to]!) === 0) to++;
  return { sources: files.slice(at, to), worst, isMerge: false };
}

/** If there are more files than the bound allows, there must be two neighbours that are together smaller than half a full file. */
function planMerge(input: PlanInput): Plan | null {
  const { files, fileBytes, stuck } = input;
  const bytes = files.reduce((sum, { size }) => sum + size, 0);
  if (files.length <= SPARE_FILES + (4 * bytes) / fileBytes) return null;
  const pairBytes = (at: number) => files[at]!.size + files[at + 1]!.size;
  let best = 0;
  for (let at = 1; at + 1 < files.length; at++) if (pairBytes(at) < pairBytes(best)) best = at;
  const worst = files[best]!;
  return stuck.has(worst.number) ? null : { sources: widened(input, best, best + 2), worst, isMerge: true };
}

/** Adds the neighbours that are sparse or small, while all of them fit into one file. */
function widened({ files, fileBytes, isHeld }: PlanInput, from: number, to: number): ValueFile[] {
  let live = files.slice(from, to).reduce((sum, file) => sum + liveBytes(file), 0);
  const takes = (file: ValueFile | undefined): boolean => {
    if (file === undefined || !(isSparse(file) || 8 * file.size < fileBytes)) return false;
    if (live + liveBytes(file) > fileBytes || isHeld(file.number)) return false;
    live += liveBytes(file);
    return true;
  };
  while (takes(files[to])) to++;
  while (takes(files[from - 1])) from--;
  return files.slice(from, to);
}
