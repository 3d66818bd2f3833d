import assert from 'node:assert/strict';
import fc from 'fast-check';
import { Rng } from '../../../../src/base/util/rng.js';
import type { CrashMode, SimDisk, SimDiskOptions } from '../../../../src/sim/env/disk/disk.js';
import type { WalOptions, WalPoint } from '../../../../src/store/storage/wal/index.js';
import { Wal } from '../../../../src/store/storage/wal/index.js';
import type { Written } from './harness.js';
import { DIR, entry, expected, IDENTITY, show, simDisk } from './harness.js';

/** The number of entries at the end of the log that a hard state leaves uncommitted, so that a save can replace them. */
const UNCOMMITTED_MAX = 3;

/**
 * A log under crashes, against the list of the records it was given. After each crash it must give back what some
 * prefix of that list adds up to, and the prefix must contain every record whose callback said that it is durable.
 */
export class Scenario {
  readonly time;
  readonly disk: SimDisk;
  readonly options: WalOptions;
  readonly Log: typeof Wal;
  wal: Wal;
  records: Written[] = [];
  /** records[0, acked) are durable by the log's word. */
  acked = 0;
  /** A cluster first votes in term 2; a vote in term 1 marks a restore. */
  term = 2;
  index = 0;
  /** As in raft, the commit index never falls while a process runs, and no entry up to it is replaced. */
  #commit = 0;
  /** The term of the last hard state that was saved. */
  #savedTerm = 0;
  /** Torn tails met so far. */
  cuts = 0;
  from: WalPoint = { index: 0, term: 0 };

  /** @param Log the class of this build, or of one with a known bug */
  constructor(seed: number, options: WalOptions, faults: Partial<SimDiskOptions> = {}, Log = Wal) {
    const { time, disk } = simDisk(seed, faults);
    this.time = time;
    this.disk = disk;
    this.options = options;
    this.Log = Log;
    this.wal =
      this.#start(() => (Log.exists(disk, DIR) ? null : Log.create(disk, DIR, IDENTITY, options))) ?? this.#open().wal;
  }

  #open() {
    return this.#start(() => this.Log.open(this.disk, DIR, this.from, this.options));
  }

  /** A member that cannot start for an error of the disk is started again. */
  #start<T>(attempt: () => T): T {
    for (;;) {
      try {
        return attempt();
      } catch (err) {
        if ((err as { code?: string }).code !== 'EIO') throw err;
        this.disk.crash('process');
      }
    }
  }

  save(count: number, overwrite: number, state: boolean, wantsSync: boolean): void {
    if (overwrite > 0 && count > 0 && this.index > this.#commit) {
      this.index = Math.max(this.#commit, this.index - overwrite);
      this.term++;
    }
    const entries = Array.from({ length: count }, () =>
      entry(++this.index, this.term, (this.index * 137) % 1500, this.term),
    );
    // Raft always has a new term synced.
    const sync = wantsSync || (state && this.term > this.#savedTerm);
    if (state) {
      this.#commit = Math.max(this.#commit, this.index - UNCOMMITTED_MAX);
      this.#savedTerm = this.term;
    }
    const hs = state ? { term: this.term, vote: 7n, commit: this.#commit } : null;
    for (const e of entries) this.records.push({ kind: 'entry', entry: e });
    if (hs !== null) this.records.push({ kind: 'state', state: hs });
    const end = this.records.length;
    this.wal.save(hs, entries, { sync }, (err) => {
      if (err === null && sync) this.acked = Math.max(this.acked, end);
    });
  }

  /** The state has been flushed elsewhere up to some acked entry: reading begins there from now on. */
  advance(rng: Rng): void {
    const acked = expected(this.records.slice(0, this.acked), this.from).entries;
    if (acked.length === 0) return;
    const e = acked[rng.below(acked.length)]!;
    // Applied entries are committed, so they are never overwritten.
    if (expected(this.records, this.from).entries[e.index - this.from.index - 1] !== e) return;
    this.from = { index: e.index, term: e.term };
    this.#commit = Math.max(this.#commit, e.index);
    const snapshot = { index: e.index, term: e.term, confState: null };
    this.records.push({ kind: 'snapshot', snapshot });
    const end = this.records.length;
    this.wal.saveSnapshot(snapshot, (err) => {
      if (err === null) this.acked = Math.max(this.acked, end);
    });
    this.wal.release(e.index);
  }

  crash(mode: CrashMode): void {
    this.disk.crash(mode);
    this.reopen();
  }

  reopen(): void {
    const opened = this.#open();
    assert(!opened.uncertain, 'the log takes itself for damaged after a mere crash');
    if (opened.cut !== null) this.cuts++;
    assert.deepEqual(opened.metadata, IDENTITY);
    const got = show(opened);
    let survived = -1;
    for (let n = this.records.length; n >= this.acked && survived < 0; n--) {
      if (show(expected(this.records.slice(0, n), this.from)) === got) survived = n;
    }
    if (survived < 0) {
      const all = summary(expected(this.records, this.from));
      const acked = summary(expected(this.records.slice(0, this.acked), this.from));
      throw new Error(
        `the reopened log differs from what was saved\n  expected at least: ${acked}\n  expected at most:  ${all}\n  seen:              ${summary(opened)}`,
      );
    }
    this.wal = opened.wal;
    // Records that the open returned count as durable.
    this.records.length = survived;
    this.acked = survived;
    this.index = opened.entries.at(-1)?.index ?? this.from.index;
    this.#commit = opened.hardState?.commit ?? this.from.index;
    this.term = Math.max(opened.hardState?.term ?? 1, opened.entries.at(-1)?.term ?? 1, this.from.term) + 1;
  }
}

/** Names the hard state and the entries, without their data. */
function summary({ hardState: state, entries }: ReturnType<typeof expected>): string {
  const hard = state === null ? 'no hard state' : `term ${state.term}, vote ${state.vote}, commit ${state.commit}`;
  return `${hard}, entries (index/term) [${entries.map((e) => `${e?.index}/${e?.term}`).join(' ')}]`;
}

export const MODES: CrashMode[] = ['process', 'none', 'prefix', 'sectors', 'mixed'];
const save = fc.record({
  kind: fc.constant('save' as const),
  count: fc.nat(4),
  overwrite: fc.oneof(fc.constant(0), fc.nat(UNCOMMITTED_MAX)),
  state: fc.boolean(),
  sync: fc.oneof({ weight: 4, arbitrary: fc.constant(true) }, fc.constant(false)),
});
const run = fc.record({
  kind: fc.constant('run' as const),
  events: fc.oneof({ weight: 4, arbitrary: fc.nat(2) }, { weight: 1, arbitrary: fc.constant(1000) }),
});
const crash = fc.record({ kind: fc.constant('crash' as const), mode: fc.constantFrom(...MODES) });
const advance = fc.record({ kind: fc.constant('advance' as const) });
export const steps = fc.array(
  fc.oneof(
    { weight: 6, arbitrary: save },
    { weight: 4, arbitrary: run },
    { weight: 2, arbitrary: crash },
    { weight: 1, arbitrary: advance },
  ),
  { maxLength: 40, size: 'max' },
);
export type Step = typeof steps extends fc.Arbitrary<(infer S)[]> ? S : never;

export function play(
  seed: number,
  options: WalOptions,
  list: readonly Step[],
  faults: Partial<SimDiskOptions> = {},
  Log = Wal,
): Scenario {
  const s = new Scenario(seed, options, faults, Log);
  const rng = new Rng(seed);
  for (const step of [...list, { kind: 'crash' as const, mode: rng.pick(MODES) }]) {
    if (step.kind === 'run') s.time.run(step.events);
    else if (step.kind === 'crash') s.crash(step.mode);
    else if (s.wal.failed !== null) s.crash('process');
    else if (step.kind === 'save') s.save(step.count, step.overwrite, step.state, step.sync);
    else s.advance(rng);
  }
  return s;
}

export const options = fc.record({
  segmentBytes: fc.constantFrom(300, 700, 3000, 1 << 20),
  maxWals: fc.constantFrom(1, 3),
});
