import type { ValueFile } from './catalog.js';

/** A store may have this many value files, plus four for every `fileBytes` of their total size. */
const SPARE_FILES = 16;

export interface PlanInput {
  readonly files: readonly ValueFile[];
  /** Size of a full file. */
  readonly fileBytes: number;
  /** Files from which a defragmentation must remove every deleted value. */
  readonly doubted: ReadonlySet<number>;
  /** Files that cannot be rewritten, because the disk has no room for a copy. */
  readonly stuck: ReadonlySet<number>;
  isHeld(number: number): boolean;
}

/** Neighbouring files to rewrite into one file. If the disk has no room for the copy, only `worst` is shrunk. */
export interface Plan {
  readonly sources: readonly ValueFile[];
  readonly worst: ValueFile;
  /** Whether the purpose is to have fewer files, and not to free bytes. */
  readonly isMerge: boolean;
}

export function liveBytes({ size, dead }: ValueFile): number {
  return Math.max(0, size - dead);
}

/** Whether at least a third of a file is dead. Rewriting such files keeps each file within 1.5 times the size of its live rows. */
export function isSparse({ size, dead }: ValueFile): boolean {
  return 3 * dead >= size;
}

/**
 * Chooses the next files to rewrite. The file with the smallest fraction of live bytes goes first, which favours fully dead files, since
 * they need no copy. When no file is sparse but there are too many files, it chooses the two smallest neighbours.
 * @returns null if the files are within their bounds
 */
export function plan(input: PlanInput): Plan | null {
  const { files, doubted, stuck, isHeld } = input;
  // A slow reader keeps the old file beside each copy, so rewrite a held file only when two thirds are dead. The copies then shrink fast.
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

/** Plans a merge if there are too many files. Two neighbours that total less than half a full file must then exist. */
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
