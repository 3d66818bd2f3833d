import type { Rng } from '../../../../base/util/rng.js';
import { readHistory } from '../../../../store/server/backup/history.js';
import type { Catalog, Target } from '../../../../store/server/backup/index.js';
import { readCatalogs, verifyHistory } from '../../../../store/server/backup/index.js';
import type { SimCluster } from '../../../env/cluster.js';
import type { SimNode } from '../../../env/node.js';
import type { Caller } from '../../../env/objects.js';
import { TROUBLES, WALL_START } from '../../../env/objects.js';
import type { Oracle } from '../oracle.js';
import { BackupAccess } from './backup-access.js';
import { COPY_MACHINE, startCopy } from './backup-copy.js';
import type { Exported } from './backup-export.js';
import { exported, runTool } from './backup-export.js';
import type { Stored } from './backup-files.js';
import { historyOf, restorable, storedOf } from './backup-files.js';
import { BackupStates } from './backup-states.js';

const RULE = 'I23 backup';
/** Time within which the backup must have every write once all is healed. */
const CATCH_UP_MS = 90_000;
const HEARTBEAT_MS = 3000;
const WEEK_MS = 604_800_000;

/** Draws limits under which a short run has gaps, further snapshots and deletions. */
export function drawBackupSettings(rng: Rng) {
  return {
    config: { backupUrl: 'file:///backup', backupRetentionMs: rng.pick([5000, 15_000, WEEK_MS, WEEK_MS]) },
    tuning: {
      backupTailBytes: rng.pick([20_000, 200_000, 32 << 20]),
      backupLogBytes: rng.pick([10_000, 256 << 20]),
      backupPulseMs: HEARTBEAT_MS,
    },
  };
}

/**
 * I23: troubles the destination of backups, its clock and its permissions, and checks that
 * - no object is overwritten, and the backup also works where the destination refuses that, or deletions, or reads;
 * - no deletion takes a state away that is within the retention time, whatever the clocks show and whichever snapshots are
 *   damaged, and that old files are deleted;
 * - after the faults the backup gets the newest write, in one history, and no file is damaged;
 * - exports at random revisions and times, and of the newest state, equal the model, or name the revisions that they cannot tell apart;
 * - a copy of the cluster changes nothing in the original's histories.
 */
export class Backups {
  readonly #cluster: SimCluster;
  readonly #oracle: Oracle;
  readonly #rng: Rng;
  readonly #note: (text: string) => void;
  readonly #states: BackupStates;
  readonly #access: BackupAccess;
  /** The original's files, in the order in which they were stored. */
  readonly #files = new Map<string, Stored>();
  /** For each error that a wall clock has had, the machines that had it. */
  readonly #wrongClocks = new Map<number, Set<string>>();
  /** Heartbeats that arrived after the death of their process. Two of them look like a running cluster. */
  #lateHeartbeats = 0;
  /** For each history, the highest index of a deleted file. */
  readonly #deletedUpTo = new Map<string, number>();
  /** Files that a former leader has stored after retention had passed them. The log behind them is rightly missing. */
  readonly #lateFiles: string[] = [];
  #isHealed = false;

  constructor(cluster: SimCluster, oracle: Oracle, rng: Rng, note: (text: string) => void) {
    this.#cluster = cluster;
    this.#oracle = oracle;
    this.#rng = rng;
    this.#note = note;
    this.#states = new BackupStates(oracle, () => {
      this.#noteClocks();
      return this.#wall;
    });
    this.#access = new BackupAccess(cluster, rng.split('access'), note);
    cluster.objects.onChange = (name, caller) => this.#changed(name, caller);
    cluster.objects.onOverwrite = (name, bytes, caller) => this.#overwritten(name, bytes, caller);
  }

  get #wall(): number {
    return WALL_START + Math.floor(this.#cluster.engine.now / 1000);
  }

  get #retentionMs(): number {
    return (this.#cluster.nodes[0] as SimNode).config.backupRetentionMs;
  }

  #noteClocks(): void {
    const { nodes, objects } = this.#cluster;
    for (const { name, wallOffsetMs } of [...nodes, { name: '', wallOffsetMs: objects.wallOffsetMs }]) {
      this.#states.noteClockError(wallOffsetMs);
      if (wallOffsetMs !== 0)
        this.#wrongClocks.set(wallOffsetMs, (this.#wrongClocks.get(wallOffsetMs) ?? new Set()).add(name));
    }
  }

  /** Times can be told unless the destination's clock and a member's were both wrong, or two members' in the same way. */
  get #canTellTimes(): boolean {
    const groups = [...this.#wrongClocks.values()];
    const machines = new Set(groups.flatMap((group) => [...group]));
    return machines.size <= 1 || (!machines.has('') && groups.every(({ size }) => size === 1));
  }

  startTrouble(): void {
    this.#access.startTrouble();
    this.#troubleLater({ hasWrongClock: this.#rng.chance(1, 4) });
  }

  #troubleLater({ hasWrongClock }: { hasWrongClock: boolean }): void {
    const { engine, objects, nodes } = this.#cluster;
    const rng = this.#rng;
    engine.schedule(rng.between(200, 5000) * 1000, () => {
      if (this.#isHealed) return;
      objects.troubles.clear();
      if (rng.chance(2, 3)) {
        const who = rng.pick(['*', '*', (this.#cluster.leader() ?? rng.pick(nodes)).name]);
        const trouble = { kind: rng.pick(TROUBLES), percent: rng.pick([30, 100, 100]) };
        objects.troubles.set(who, trouble);
        this.#note(`the destination of backups ${trouble.kind} for ${trouble.percent} % of the calls of ${who}`);
      }
      if (hasWrongClock) {
        objects.wallOffsetMs = rng.pick([0, -30_000, 30_000, -52 * WEEK_MS, 52 * WEEK_MS]);
        this.#note(`the clock of the destination is off by ${objects.wallOffsetMs} ms`);
        this.#noteClocks();
      }
      this.#troubleLater({ hasWrongClock });
    });
  }

  heal(): void {
    this.#isHealed = true;
    this.#noteClocks();
    this.#access.heal();
    this.#cluster.objects.troubles.clear();
  }

  /** Two writes of one file of the log may be on their way at once. A real destination is asked to keep the first. */
  #overwritten(name: string, bytes: Buffer, { machine }: Caller): void {
    const isRepeatedLog = name.endsWith('.log') && bytes.equals(this.#cluster.objects.objects.get(name) as Buffer);
    if (!isRepeatedLog) this.#oracle.report(RULE, `${machine} tries to overwrite ${name}`);
  }

  #changed(name: string, caller: Caller): void {
    const isStored = this.#cluster.objects.objects.has(name);
    const what = `${isStored ? 'stored' : 'deleted'} ${name}`;
    this.#note(`backup: ${caller.machine} ${what}`);
    const file = storedOf(name);
    if (caller.machine === COPY_MACHINE) {
      if (this.#filesOf(historyOf(name)).length > 0) this.#oracle.report(RULE, `a copy of the cluster ${what}`);
    } else if (file === null)
      this.#lateHeartbeats += Number(isStored && name.includes('/pulses/') && !caller.isAlive());
    else if (isStored) this.#stored(file);
    else this.#deleted(file, caller);
  }

  #stored(file: Stored): void {
    this.#files.set(file.name, file);
    if (file.index < (this.#deletedUpTo.get(file.history) ?? 0)) this.#lateFiles.push(file.name);
    if (file.first === 0) this.#access.maybeDamage(file.name);
  }

  #deleted({ name, history, index }: Stored, caller: Caller): void {
    this.#deletedUpTo.set(history, Math.max(index, this.#deletedUpTo.get(history) ?? 0));
    const files = this.#access.hasRead(caller, history) ? this.#intactFilesOf(history) : this.#filesOf(history);
    const before = restorable(files);
    const after = new Set(restorable(files.filter((file) => file.name !== name)));
    this.#files.delete(name);
    const lost = before.findLast((index) => !after.has(index));
    if (lost === undefined) return;
    // The state was the current one until the next entry. The members count its age on clocks that may run fast.
    const ageMs = this.#wall - (this.#states.timeOf(lost + 1) ?? this.#wall);
    const leastMs = this.#retentionMs / (1 + Math.max(0.01, this.#cluster.driftPpm / 1_000_000));
    if (lost === before.at(-1) || ageMs < Math.floor(leastMs)) {
      this.#oracle.report(RULE, `${name} was deleted, and with it the state of entry ${lost} from ${ageMs} ms ago`);
    }
  }

  #filesOf(history: string | undefined): Stored[] {
    return [...this.#files.values()].filter((file) => file.history === history);
  }

  #intactFilesOf(history: string | undefined): Stored[] {
    return this.#filesOf(history).filter(({ name }) => !this.#access.isDamaged(name));
  }

  check(failed: () => boolean): void {
    const { applied } = this.#oracle;
    this.#within(CATCH_UP_MS, failed, () => this.#behind(applied));
    this.#access.repair();
    if (!failed()) this.#checkExports(failed);
    if (!failed() && this.#rng.chance(1, 3)) this.#checkCopy(failed);
    const deletes = this.#retentionMs < WEEK_MS && !this.#access.policy.includes('delete');
    if (!failed() && deletes) this.#checkRetention(failed);
  }

  /** Runs until `wrong` returns null, and reports its text if that takes too long. */
  #within(limitMs: number, failed: () => boolean, wrong: () => string | null): void {
    for (let ms = 0; wrong() !== null && !failed(); ms += 200) {
      if (ms >= limitMs) return this.#oracle.report(RULE, `after ${ms} ms without faults, ${wrong()}`);
      this.#cluster.run(200, failed);
    }
  }

  get #history(): string | undefined {
    const leader = this.#cluster.leader();
    return leader === null ? undefined : readHistory(leader.disk, leader.config.dataDir)?.name;
  }

  #behind(index: number): string | null {
    const nodes = this.#cluster.nodes.filter((node) => node.ready && !node.leaving);
    const hasLeft = nodes.some((node) => (readHistory(node.disk, node.config.dataDir)?.epoch ?? 1) > 1);
    if (hasLeft && this.#lateHeartbeats < 2) return 'the cluster has taken itself for a copy';
    if (this.#history === undefined) return 'the leader has no history';
    const end = restorable(this.#intactFilesOf(this.#history)).at(-1) ?? 0;
    if (end < index) return `the backup ends at entry ${end}, and the log at ${index}`;
    const misled = nodes.find(({ member }) => member?.metrics().backup?.historyVanished === 1);
    if (misled !== undefined) return `${misled.name} reports that the history has vanished`;
    const lagging = nodes.find(({ member }) => (member?.metrics().backup?.lagSeconds ?? 0) > 5);
    return lagging === undefined ? null : `${lagging.name} reports a lag`;
  }

  #cutOffMembers(): void {
    for (const { name } of this.#cluster.nodes)
      this.#cluster.objects.troubles.set(name, { kind: 'fails', percent: 100 });
  }

  /** A clone of the disks is told from a reboot by the original's heartbeat. A copy of the files is known even without that. */
  #checkCopy(failed: () => boolean): void {
    const cluster = this.#cluster;
    const kind = this.#rng.pick(['files', 'disks'] as const);
    const { applied } = this.#oracle;
    this.#within(CATCH_UP_MS, failed, () => this.#behind(applied));
    this.#note(`a copy of the members' ${kind} starts`);
    if (kind === 'files') this.#cutOffMembers();
    const copies = startCopy(cluster, this.#rng.split('copy'), kind);
    cluster.run(5 * HEARTBEAT_MS, failed);
    for (const copy of copies) copy.crash('process');
    cluster.objects.troubles.clear();
  }

  #checkRetention(failed: () => boolean): void {
    const files = this.#filesOf(this.#history);
    const newest = files
      .filter(({ first }) => first === 0)
      .sort((a, b) => a.index - b.index)
      .at(-1);
    if (newest === undefined) return;
    // A file that a hanging call has stored late may stay until the next snapshot is old.
    const old = files.slice(0, files.indexOf(newest)).filter(({ index }) => index < newest.index);
    this.#within(CATCH_UP_MS, failed, () => {
      const left = old.find(({ name }) => this.#files.has(name));
      return left === undefined ? null : `${left.name} is not deleted`;
    });
  }

  #checkExports(failed: () => boolean): void {
    const cluster = this.#cluster;
    // The members stand still as far as the destination can tell, so that no file is deleted under the exports.
    this.#cutOffMembers();
    cluster.run(15_000, failed);
    try {
      for (const catalog of runTool(cluster, this.#rng.split('list'), (store) => readCatalogs(store)))
        this.#checkHistory(catalog);
    } catch (err) {
      this.#oracle.report(RULE, (err as Error).message);
    }
    cluster.objects.troubles.clear();
  }

  #checkHistory(catalog: Catalog): void {
    const rng = this.#rng;
    const { ranges } = catalog;
    const { problems, damagedFiles } = runTool(this.#cluster, rng.split('verify'), (store, { packer }) =>
      verifyHistory({ store, packer, identities: [] }, catalog, () => {}),
    ).checked;
    // Log after a gap may lack its snapshot, in a history that the cluster has left or because the destination has just stopped.
    const holes = problems.filter((text) => text.includes('is missing'));
    const followsLateFile = (hole: string): boolean => this.#lateFiles.some((name) => hole.includes(`between ${name}`));
    if (damagedFiles > 0 || !holes.every(followsLateFile)) throw new Error(problems.join('; '));
    const states = restorable(this.#filesOf(catalog.history));
    const listed = ranges.reduce((count, { from, to }) => count + to.index - from.index + 1, 0);
    if (listed !== states.length) throw new Error(`the list has ${listed} states, and the files ${states.length}`);
    const last = ranges.at(-1);
    if (last === undefined) return;
    const { from, to } = rng.pick(ranges);
    const targets: Target[] = [
      { revision: rng.between(from.revision, to.revision) },
      { revision: rng.between(last.from.revision, last.to.revision) },
    ];
    if (problems.length === 0) targets.push('newest');
    for (let i = 0; i < 4 && this.#canTellTimes; i++) {
      targets.push({ time: (this.#states.timeOf(rng.pick(states)) ?? this.#wall) + rng.between(-1000, 4000) });
    }
    for (const target of targets) {
      const wrong = this.#wrongExport(catalog, target);
      if (wrong !== null) throw new Error(`the export of ${JSON.stringify(target)} ${wrong}`);
    }
  }

  #wrongExport(catalog: Catalog, target: Target): string | null {
    let found: Exported;
    try {
      found = runTool(this.#cluster, this.#rng.split(JSON.stringify(target)), (store, env) =>
        exported(store, env, catalog, target),
      );
    } catch (err) {
      if (target === 'newest' || 'revision' in target) throw err;
      return this.#wrongRefusal(catalog, target.time, (err as Error).message);
    }
    const backend = this.#cluster.leader()?.member?.inside.backend;
    const isComparable = !this.#cluster.skewed && backend?.appliedIndex === found.mark.index;
    if (isComparable && backend.stateHash !== found.stateHash) return "has other rows than the leader's store";
    return this.#states.wrongPoint(target, found, catalog) ?? this.#states.wrongState(found);
  }

  #wrongRefusal(catalog: Catalog, time: number, message: string): string | null {
    const [, first, last] = /between revision (\d+) and revision (\d+)/.exec(message) ?? [];
    if (first !== undefined) return this.#states.wrongAtTime(time, Number(first), Number(last), catalog);
    // Only a time at the edge of what the files have, or outside of it, may be missing.
    const isInside = catalog.ranges.some(
      ({ from, to }) => from.time <= time && time < to.earliest && to === catalog.newest,
    );
    return isInside || !/does not have|cannot be restored/.test(message) ? `is refused: ${message}` : null;
  }
}
