/** What the names in a destination promise, read without the code that the members and keelutl use for it. */

/** A snapshot, whose `first` is 0, or a file of the log. */
export interface Stored {
  readonly name: string;
  readonly history: string;
  readonly first: number;
  readonly index: number;
}

export function historyOf(name: string): string {
  return name.split('/')[1] as string;
}

/** @returns null for the other objects of a backup */
export function storedOf(name: string): Stored | null {
  const fields = (name.split('/')[3] ?? '').split(/[-.]/);
  if (!name.endsWith('.snap') && !name.endsWith('.log')) return null;
  const first = name.endsWith('.snap') ? 0 : Number(fields[name.startsWith('v1/') ? 4 : 5]);
  return { name, history: historyOf(name), first, index: Number(fields[0]) };
}

/** Returns the indexes of the entries whose states the files of one history can restore, in rising order. */
export function restorable(files: readonly Stored[]): number[] {
  const snapshots = new Set(files.filter(({ first }) => first === 0).map(({ index }) => index));
  const logged = new Set<number>();
  for (const { first, index } of files) for (let i = first; first > 0 && i <= index; i++) logged.add(i);
  const states: number[] = [];
  const last = Math.max(0, ...files.map(({ index }) => index));
  for (let i = 0; i <= last; i++) if (snapshots.has(i) || (logged.has(i) && states.at(-1) === i - 1)) states.push(i);
  return states;
}
