import type { FaultKind } from '../faults/kinds.js';
import type { Overrides, SimOptions } from '../options.js';

/** Replaces code that occurs exactly once in a file of the build. */
export interface Edit {
  /** Path below dist/. */
  readonly file: string;
  /** White space stands for any other, line breaks included. */
  readonly from: string;
  readonly to: string;
}

/** Known bug of another store, as edits of the build that put it back. */
export interface Mutant {
  readonly name: string;
  /** Effect, as `npm run sim -- mutants` prints it. */
  readonly breaks: string;
  readonly edits: readonly Edit[];
  /** Options under which one of a few seeds shows it, as `--set` takes them. */
  readonly settings?: Overrides;
  /** Whether a seed's other options can show it. `npm run sim -- mutants` skips the rest. */
  readonly needs?: (options: SimOptions) => boolean;
}

/** Returns settings for short runs of three members, with these faults only and no clients but those of keys. */
export function focus(faultKinds: readonly FaultKind[], more: Overrides = {}): Overrides {
  const load = { loadMs: 8000, opsPerSecond: 60, watchers: 0, leaseHolders: 0, others: {} };
  return {
    members: 3,
    backup: 'none',
    ...load,
    progress: false,
    secondWorld: false,
    divergence: false,
    leaseTransfers: false,
    faultKinds,
    faultEveryMs: 800,
    ...more,
  };
}

/** Whether a member that was away for a second needs a snapshot. */
export function keepsShortLog({ config, mixedConfig, tuning }: SimOptions): boolean {
  // A large window would hold all that it missed.
  const isShort = config.snapshotCount <= 10 && config.snapshotCatchUpEntries <= 5 && tuning.maxInflightMessages <= 8;
  return isShort && !mixedConfig;
}

/** @throws Error unless `from` occurs exactly once */
export function applyEdit(text: string, { file, from, to }: Edit): string {
  const words = from.split(/\s+/).map((word) => word.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
  const parts = text.split(new RegExp(words.join('\\s+')));
  if (parts.length !== 2) throw new Error(`${file} has ${parts.length - 1} places to edit, not one: ${from}`);
  return parts.join(to);
}
