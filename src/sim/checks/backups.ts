import type { Rng } from '../../base/util/rng.js';
import { readHistory } from '../../store/server/backup/history.js';
import type { Catalog, Range, Target } from '../../store/server/backup/index.js';
import { rangesOf, readCatalogs, verifyHistory } from '../../store/server/backup/index.js';
import type { BackupFile } from '../../store/server/backup/layout.js';
import { parseFile } from '../../store/server/backup/layout.js';
import type { Kv } from '../checkers/index.js';
import { applyEvents } from '../checkers/index.js';
import { sameKv } from '../checkers/model.js';
import type { SimCluster } from '../cluster.js';
import type { SimNode } from '../node.js';
import { TROUBLES } from '../objects.js';
import type { Exported } from './backup-export.js';
import { exported, runTool } from './backup-export.js';
import type { Oracle } from './oracle.js';

const RULE = 'I23 backup';
/** Time within which the backup must have every write once all is healed. */
const CATCH_UP_MS = 90_000;
/** Unix time at the start of a run, by a clock that is right. */
const WALL_START = 1_700_000_000_000;

/** Draws limits under which a short run has gaps, further snapshots and deletions. */
export function drawBackupSettings(rng: Rng) {
  return {
    config: { backupUrl: 'file:///backup', backupRetentionMs: rng.pick([5000, 15_000, 604_800_000, 604_800_000]) },
    tuning: {
      backupTailBytes: rng.pick([20_000, 200_000, 32 << 20]),
      backupLogBytes: rng.pick([10_000, 256 << 20]),
    },
  };
}

/** The model after one entry. */
interface Modelled {
  readonly revision: number;
  readonly compactRevision: number;
  readonly leases: string;
  readonly auth: string;
  /** Unix time at which the first member applied it. */
  readonly time: number;
}

/**
 * I23: troubles the destination of backups, and checks that
 * - no deletion takes a state away that is within the retention time;
 * - after the faults the backup gets the newest write, in one history, and no file is damaged;
 * - exports at random revisions and times, and of the newest state, equal the model.
 */
export class Backups {
  readonly #cluster: SimCluster;
  readonly #oracle: Oracle;
  readonly #rng: Rng;
  readonly #note: (text: string) => void;
  readonly #states: Modelled[] = [];
  readonly #files = new Map<string, BackupFile>();
  #isHealed = false;

  constructor(cluster: SimCluster, oracle: Oracle, rng: Rng, note: (text: string) => void) {
    this.#cluster = cluster;
    this.#oracle = oracle;
    this.#rng = rng;
    this.#note = note;
    const { model } = oracle;
    oracle.onModelled = (index) => {
      const { revision, compactRevision } = model;
      const leases = [...model.leases].sort().join(' ');
      this.#states[index] = { revision, compactRevision, leases, auth: model.auth.text, time: this.#wall };
    };
    cluster.objects.onChange = (name) => this.#changed(name);
  }

  get #wall(): number {
    return WALL_START + Math.floor(this.#cluster.engine.now / 1000);
  }

  get #clocksAreRight(): boolean {
    return this.#cluster.nodes.every((node) => node.wallOffsetMs === 0);
  }

  startTrouble(): void {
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
      this.startTrouble();
    });
  }

  heal(): void {
    this.#isHealed = true;
    this.#cluster.objects.troubles.clear();
  }

  #changed(name: string): void {
    const size = this.#cluster.objects.objects.get(name)?.length;
    this.#note(`backup: ${size === undefined ? 'deleted' : 'stored'} ${name}`);
    if (size !== undefined) {
      this.#files.set(name, parseFile({ name, size }) as BackupFile);
      return;
    }
    const before = this.#rangesBeside(name);
    this.#files.delete(name);
    const after = this.#rangesBeside(name);
    // Wrong clocks may shorten the time, but even they leave the newest state.
    const cutoff = this.#clocksAreRight
      ? this.#wall - (this.#cluster.nodes[0] as SimNode).config.backupRetentionMs
      : Number.POSITIVE_INFINITY;
    for (const range of before) {
      if (range.to.time <= cutoff && range !== before.at(-1)) continue;
      const oldest = Math.max(cutoff, range.from.time);
      const isKept = ({ from, to }: Range): boolean => to.index >= range.to.index && from.time <= oldest;
      if (!after.some(isKept))
        this.#oracle.report(RULE, `${name} was deleted, which a restore to ${oldest} or later needs`);
    }
  }

  #rangesBeside(name: string): Range[] {
    const history = name.split('/')[1] as string;
    const files = [...this.#files.values()].filter((file) => file.name.includes(history));
    files.sort((a, b) => (a.name < b.name ? -1 : 1));
    return rangesOf({ history, snapshots: files.filter((f) => f.first === 0), logs: files.filter((f) => f.first > 0) });
  }

  check(failed: () => boolean): void {
    const cluster = this.#cluster;
    const { applied } = this.#oracle;
    for (let ms = 0; this.#behind(applied) !== null && !failed(); ms += 200) {
      if (ms >= CATCH_UP_MS) return this.#oracle.report(RULE, `${ms} ms after the faults, ${this.#behind(applied)}`);
      cluster.run(200, failed);
    }
    if (failed()) return;
    // The members stand still as far as the destination can tell, so that no file is deleted under the exports.
    for (const { name } of cluster.nodes) cluster.objects.troubles.set(name, { kind: 'fails', percent: 100 });
    cluster.run(15_000, failed);
    try {
      for (const catalog of runTool(cluster, this.#rng.split('list'), readCatalogs)) this.#checkHistory(catalog);
    } catch (err) {
      this.#oracle.report(RULE, (err as Error).message);
    }
    cluster.objects.troubles.clear();
  }

  #behind(index: number): string | null {
    const nodes = this.#cluster.nodes.filter((node) => node.ready && !node.leaving);
    const histories = nodes.map((node) => readHistory(node.disk, node.config.dataDir));
    if (histories.some((history) => (history?.epoch ?? 1) > 1)) return 'the cluster has taken itself for a copy';
    const name = histories[nodes.indexOf(this.#cluster.leader() as SimNode)]?.name;
    if (name === undefined) return 'the leader has no history';
    const end = this.#rangesBeside(`/${name}`).at(-1)?.to.index ?? 0;
    if (end < index) return `the backup ends at entry ${end}, and the log at ${index}`;
    const lagging = nodes.find(({ member }) => (member?.metrics().backup?.lagSeconds ?? 0) > 5);
    return lagging === undefined ? null : `${lagging.name} reports a lag`;
  }

  #checkHistory(catalog: Catalog): void {
    const rng = this.#rng;
    const ranges = rangesOf(catalog);
    const { intact, problems } = runTool(this.#cluster, rng.split('verify'), (store) =>
      verifyHistory(store, catalog, () => {}),
    );
    const isDamaged = intact.logs.length + intact.snapshots.length < catalog.logs.length + catalog.snapshots.length;
    // Log after a gap may lack its snapshot, in a history that the cluster has left or because the destination has just stopped.
    if (isDamaged || problems.some((text) => text.includes('is missing'))) throw new Error(problems.join('; '));
    const last = ranges.at(-1);
    if (last === undefined) return;
    const { from, to } = rng.pick(ranges);
    const targets: Target[] = [
      { revision: rng.between(from.revision, to.revision) },
      { revision: rng.between(last.from.revision, last.to.revision) },
    ];
    if (problems.length === 0) targets.push('newest');
    const isInOrder = [...catalog.snapshots, ...catalog.logs].every(
      (file) => file.index > last.from.index || file.time <= last.from.time,
    );
    if (this.#clocksAreRight && isInOrder && problems.length === 0)
      targets.push({ time: last.from.time + rng.between(0, Math.max(0, last.to.time - last.from.time)) });
    for (const target of targets) {
      const found = runTool(this.#cluster, rng.split(JSON.stringify(target)), (store, env) =>
        exported(store, env, catalog, target),
      );
      const wrong = this.#wrongPoint(target, found, last) ?? this.#wrongState(found);
      if (wrong !== null)
        throw new Error(`the export of ${JSON.stringify(target)}, at entry ${found.mark.index}, ${wrong}`);
    }
  }

  #wrongPoint(target: Target, { mark, stateHash }: Exported, last: Range): string | null {
    if (target !== 'newest' && 'revision' in target)
      return mark.revision === target.revision ? null : `has revision ${mark.revision}`;
    if (target !== 'newest')
      return (this.#states[mark.index] as Modelled).time > target.time ? 'has a later write' : null;
    if (mark.index !== last.to.index) return `lacks entries up to ${last.to.index}`;
    const backend = this.#cluster.leader()?.member?.inside.backend;
    const isComparable = !this.#cluster.skewed && backend?.appliedIndex === mark.index;
    return isComparable && backend.stateHash !== stateHash ? "has other rows than the leader's store" : null;
  }

  #wrongState(found: Exported): string | null {
    const right = this.#states[found.mark.index] as Modelled;
    if (found.mark.revision !== right.revision) return `has revision ${found.mark.revision}, not ${right.revision}`;
    for (const field of ['compactRevision', 'leases', 'auth'] as const) {
      if (found[field] !== right[field]) return `has ${field} ${found[field]}, not ${right[field]}`;
    }
    return (
      this.#wrongKeys(found.kvs, right.revision) ?? this.#wrongKeys(found.oldestKvs, Math.max(1, right.compactRevision))
    );
  }

  #wrongKeys(found: readonly Kv[], revision: number): string | null {
    const kvs = new Map<string, Kv>();
    for (const entry of this.#oracle.model.log) if (entry.revision <= revision) applyEvents(kvs, entry.events);
    const right = [...kvs.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
    for (let i = 0; i < Math.max(found.length, right.length); i++) {
      if (sameKv(found[i] ?? null, right[i] ?? null)) continue;
      return `has ${JSON.stringify(found[i])} at revision ${revision}, not ${JSON.stringify(right[i])}`;
    }
    return null;
  }
}
