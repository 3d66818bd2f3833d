import { Rng } from '../../../base/util/rng.js';
import { bootstrapNew } from '../../../store/server/start/bootstrap.js';
import { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import type { Violation } from '../../history/index.js';
import { FaultInjector } from '../faults/injector.js';
import type { FaultEvent } from '../faults/kinds.js';
import { Backups, drawBackupSettings } from '../invariants/backup/backups.js';
import { Hasher } from '../invariants/hasher.js';
import { checkMemory } from '../invariants/memory.js';
import { Oracle } from '../invariants/oracle.js';
import type { Verdict } from '../invariants/progress.js';
import { Progress } from '../invariants/progress.js';
import { Settle } from '../invariants/settle.js';
import { StoredRows } from '../invariants/stored-rows.js';
import { Versions } from '../invariants/versions.js';
import type { SimOptions } from '../options.js';
import { ListActor } from '../scenarios/lists/list-actor.js';
import { drawRestored, restoreMembers } from '../scenarios/restored.js';
import { CLIENT_KINDS } from '../workload/client-kinds.js';
import { ClientPort } from '../workload/client-port.js';
import { History } from '../workload/history.js';
import { KvClient } from '../workload/kv-client.js';
import { LeaseClient } from '../workload/lease-client.js';
import type { SimClient } from '../workload/sim-client.js';
import { WatchClient } from '../workload/watch-client.js';
import type { Workload } from '../workload/workload.js';
import { drawFaults } from './draw-faults.js';
import { drawMemberConfig } from './draw-options.js';
import { finalChecks } from './final.js';
import { watchRaft } from './raft-watch.js';

export interface RunInput {
  readonly options: SimOptions;
  /** Faults to use instead of the drawn ones. For the shrinker. */
  readonly faults?: readonly FaultEvent[];
  /** Receives the history before the clients fill it. */
  readonly onHistory?: (history: History) => void;
  /** Receives each event of the timeline, with its virtual time in µs. */
  readonly note?: (atUs: number, text: string) => void;
}

export interface RunResult {
  readonly seed: number;
  readonly violations: readonly Violation[];
  readonly faults: readonly FaultEvent[];
  readonly faultCounts: ReadonlyMap<string, number>;
  readonly virtualMs: number;
  readonly events: number;
  readonly operations: number;
  readonly acknowledged: number;
  readonly revisions: number;
  readonly leaderChanges: number;
  readonly snapshots: number;
  readonly watchEvents: number;
  /** Number of entries that auth refused. */
  readonly refused: number;
  /** Outcome of the check of progress while faults last. */
  readonly progress: Verdict;
  readonly hadSecondWorld: boolean;
  readonly traceHash: number;
}

/** Codes with which a member reports damage. */
const DAMAGE = new Set([
  'ERR_WAL_ROT',
  'ERR_WAL_GAP',
  'ERR_WAL_MISSING',
  'ERR_CORRUPT',
  'ERR_HOLE',
  'ERR_FORMAT',
  'ERR_DAMAGED',
]);

/** Runs one seed to its verdict, without any use of the real machine. */
export function run(input: RunInput): RunResult {
  return new Run(input).result();
}

class Run {
  readonly #options: SimOptions;
  readonly #cluster: SimCluster;
  readonly #oracle = new Oracle();
  readonly #versions: Versions;
  readonly #injector: FaultInjector;
  readonly #work: Workload;
  readonly #watches: WatchClient[] = [];
  readonly #others: SimClient[] = [];
  readonly #faults: readonly FaultEvent[];
  readonly #note: (text: string) => void;
  readonly #root: Rng;
  #lists: ListActor | null = null;
  #failed = false;
  #progress: Verdict = 'not checked';

  constructor({ options, faults, note, onHistory }: RunInput) {
    this.#options = options;
    this.#root = new Rng(options.seed);
    this.#faults = faults ?? drawFaults(options, this.#root.split('fault list'));
    this.#cluster = makeCluster(options);
    const { engine } = this.#cluster;
    this.#note = (text) => note?.(engine.now, text);
    this.#oracle.onViolation = () => {
      this.#failed = true;
    };
    this.#versions = new Versions(this.#cluster, this.#oracle, options);
    this.#injector = new FaultInjector(this.#cluster, this.#note);
    const portOptions = { maxDelayUs: options.net.maxDelayUs, lossPpm: options.clientLossPpm };
    const port = new ClientPort(engine, this.#root.split('client net'), this.#injector, portOptions);
    this.#work = {
      options,
      cluster: this.#cluster,
      port,
      history: new History(engine),
      holding: false,
      stopping: false,
      log: () => this.#oracle.model.log,
      leaderChanges: () => this.#oracle.leaderChanges,
      report: (rule, message, subjects) => this.#oracle.report(rule, message, [], subjects),
      hasLease: (id) => this.#oracle.model.leases.has(id.toString()),
      compactRevision: () => this.#oracle.model.compactRevision,
      seenRevision: 1,
      writeListeners: [],
    };
    onHistory?.(this.#work.history);
    const adopt = (node: SimNode): void => {
      const attachRaft = watchRaft(this.#cluster, node, this.#injector, (message) => {
        if (options.aimed) this.#oracle.report('I28 durable messages', `${node.name} ${message}`);
      });
      node.watcher = {
        opened: (_node, member) => {
          this.#oracle.attach(node, member);
          this.#versions.attach(member);
          attachRaft(member);
          this.#lists?.attach(node, member);
        },
        ended: () => {
          port.ended(node);
          for (const watch of this.#watches) watch.ended(node);
          for (const other of this.#others) other.ended?.(node);
        },
      };
      node.onFailure = (err) => this.#stoppedByItself(node, err);
      node.onRemoved = (memberId) => {
        this.#note(`${node.name} stops: it was removed`);
        if (!this.#oracle.isRemoved(memberId)) {
          this.#oracle.report('a member stopped by itself', `${node.name} takes itself for removed, and is not`);
        }
      };
    };
    for (const node of this.#cluster.nodes) adopt(node);
    this.#cluster.onNode = (node) => {
      this.#note(`${node.name} joins`);
      adopt(node);
    };
  }

  /** Reports a member that stopped by itself, unless its disk failed or was damaged. */
  #stoppedByItself(node: SimNode, err: Error): void {
    this.#note(`${node.name} stops: ${err.message}`);
    const { cause, code } = err as { cause?: unknown; code?: unknown };
    if (/simulated|injected failure/.test(`${err.message} ${String(cause ?? '')}`)) return;
    // A new member found no other that knows of it yet. It is started again.
    if (node.joins && code === 'ERR_CONFIG') return;
    // Such a member repairs itself at its next start. If the diverged member has sent its state to others, they may be
    // the majority, and a sound one may stop.
    if (code === 'ERR_DIVERGED' && this.#cluster.nodes.some((other) => other.rotten)) {
      return this.#injector.restartDamaged(node);
    }
    if (node.rotten && DAMAGE.has(String(code))) return this.#injector.restartDamaged(node);
    this.#oracle.report('a member stopped by itself', `${node.name}: ${err.stack ?? err.message}`);
  }

  result(): RunResult {
    const { engine } = this.#cluster;
    this.#execute();
    const { records } = this.#work.history;
    return {
      seed: this.#options.seed,
      violations: this.#oracle.violations,
      faults: this.#faults,
      faultCounts: this.#injector.counts,
      virtualMs: Math.floor(engine.now / 1000),
      events: engine.events,
      operations: records.length,
      acknowledged: records.filter((record) => record.outcome === 'ok').length,
      revisions: this.#oracle.model.log.length,
      leaderChanges: this.#oracle.leaderChanges,
      snapshots: this.#oracle.snapshotsInstalled,
      watchEvents: this.#watchRecords().reduce((sum, w) => sum + w.batches.reduce((n, b) => n + b.events.length, 0), 0),
      refused: this.#oracle.model.auth.refused,
      progress: this.#progress,
      hadSecondWorld: this.#options.secondWorld && this.#options.sideScenarios,
      traceHash: engine.traceHash,
    };
  }

  #watchRecords() {
    return this.#watches.flatMap((watch) => watch.records);
  }

  #execute(): void {
    const settle = new Settle(this.#cluster, this.#oracle, this.#work, this.#watches, this.#others);
    const backups =
      this.#options.backup === 'none'
        ? null
        : new Backups(this.#cluster, this.#oracle, this.#root.split('backups'), this.#note);
    if (this.#options.restored) this.#restore();
    if (this.#options.lists) {
      this.#lists = new ListActor(
        this.#cluster,
        this.#oracle,
        this.#root.split('lists'),
        this.#faults.length > 0,
        this.#note,
      );
    }
    this.#versions.begin(() => this.#failed);
    if (!settle.firstLeader(() => this.#failed)) return;
    this.#note('the load begins');
    this.#startClients();
    this.#lists?.start();
    const hasher = new Hasher(this.#cluster, this.#oracle, this.#root.split('hasher'));
    hasher.start();
    const rows = new StoredRows(this.#cluster, this.#oracle, this.#root.split('rows'));
    rows.start();
    checkMemory(this.#cluster, this.#oracle, this.#options, this.#root.split('memory'));
    if (this.#options.backup === 'troubled') backups?.startTrouble();
    this.#injector.start(this.#faults, this.#root.split('fault draws'));
    this.#cluster.run(this.#options.loadMs, () => this.#failed);
    if (this.#failed) return;
    this.#work.holding = true;
    if (this.#options.progress) {
      this.#note('the faults stay as they are; progress is checked');
      this.#progress = new Progress(this.#cluster, this.#oracle, this.#injector, this.#note).check(() => this.#failed);
    }
    if (this.#failed) return;
    this.#work.stopping = true;
    this.#note(`progress: ${this.#progress}; the load ends, and everything is healed`);
    this.#injector.healAll();
    backups?.heal();
    while (this.#injector.isStalling && !this.#failed) this.#cluster.run(100, () => this.#failed);
    this.#lists?.finish(() => this.#failed);
    if (!settle.afterFaults(() => this.#failed)) return;
    this.#versions.end(() => this.#failed);
    if (this.#failed) return;
    hasher.stop();
    rows.stop();
    backups?.check(() => this.#failed);
    if (this.#failed) return;
    finalChecks({
      options: this.#options,
      cluster: this.#cluster,
      oracle: this.#oracle,
      records: this.#work.history.records,
      watches: this.#watchRecords(),
      others: this.#others,
      rng: this.#root.split('final'),
      settle,
      failed: () => this.#failed,
      note: this.#note,
    });
  }

  #restore(): void {
    this.#note('each member is restored from a snapshot');
    const rng = this.#root.split('restored');
    const { history } = this.#work;
    restoreMembers(this.#cluster, rng, drawRestored(rng, this.#options.keys), (op, response) => {
      history.ok(history.begin(0, 'restored', op), response);
      this.#oracle.model.apply({ kind: 'op', op });
      this.#cluster.run(1);
    });
    const [first] = this.#cluster.nodes;
    if (first !== undefined) this.#oracle.restored(bootstrapNew(first.config).entries);
  }

  #startClients(): void {
    const { clients, leaseHolders, watchers } = this.#options;
    const rng = this.#root.split('clients');
    for (let i = 1; i <= clients; i++) new KvClient(this.#work, rng.split(`kv ${i}`)).start();
    for (let i = 1; i <= leaseHolders; i++) new LeaseClient(this.#work, rng.split(`lease ${i}`)).start();
    for (let i = 1; i <= watchers; i++) {
      const watch = new WatchClient(this.#work, `w${i}`, rng.split(`watch ${i}`));
      this.#watches.push(watch);
      watch.start();
    }
    for (const kind of CLIENT_KINDS) {
      for (let i = 1; i <= (this.#options.others[kind.name] ?? 0); i++) {
        const other = kind.make(this.#work, i, rng.split(`${kind.name} ${i}`));
        this.#others.push(other);
        other.start();
      }
    }
  }
}

function makeCluster(options: SimOptions): SimCluster {
  const backup = options.backup === 'none' ? null : drawBackupSettings(new Rng(options.seed).split('backup settings'));
  return new SimCluster({
    seed: options.seed,
    size: options.members,
    config: { ...options.config, ...backup?.config },
    ...(options.mixedConfig ? { configOf: drawMemberConfig } : {}),
    deadUrl: options.deadUrl,
    tuning: { ...options.tuning, ...backup?.tuning },
    net: options.net,
    disk: { syncUs: [50, options.disk.syncUsMax] },
    store: options.store,
    driftPpm: options.driftPpm,
    surpriseOrder: options.surpriseOrder,
  });
}
