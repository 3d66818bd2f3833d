import type { Rng } from '../../../base/util/rng.js';
import { makeRangeRequest } from '../../../base/wire/index.js';
import { requestTimeoutMs } from '../../../store/server/config.js';
import type { Member } from '../../../store/server/index.js';
import { AS_ROOT } from '../../caller.js';
import type { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import type { Kv, OpRecord, Violation, WatchRecord } from '../../history/index.js';
import { checkHistory, checkWatches } from '../../history/index.js';
import { sameKv } from '../../history/model.js';
import { contrast, kvText } from '../../history/words.js';
import type { Oracle } from '../invariants/oracle.js';
import { leakedResources } from '../invariants/resources.js';
import type { Settle } from '../invariants/settle.js';
import { beyondBounds, deletedRemains, measure, storeOf, tooManyOpen } from '../invariants/space.js';
import type { SimOptions } from '../options.js';
import { compactionScenario, drawnCompactionSituation } from '../scenarios/compaction.js';
import { dataDirScenario } from '../scenarios/data-dir/scenario.js';
import { divergenceScenario } from '../scenarios/divergence/scenario.js';
import { handOverScenario } from '../scenarios/hand-over/scenario.js';
import { leaseScenario } from '../scenarios/leases/scenario.js';
import { listScenario } from '../scenarios/lists/scenario.js';
import { hasMemoryScenario, memoryScenario } from '../scenarios/memory.js';
import { spaceScenario } from '../scenarios/space.js';
import { worldsScenario } from '../scenarios/worlds/scenario.js';
import { kvOf } from '../workload/requests.js';
import type { SimClient } from '../workload/sim-client.js';

export interface FinalInput {
  readonly options: SimOptions;
  readonly cluster: SimCluster;
  readonly oracle: Oracle;
  readonly records: readonly OpRecord[];
  readonly watches: readonly WatchRecord[];
  readonly others: readonly SimClient[];
  readonly rng: Rng;
  readonly settle: Settle;
  readonly failed: () => boolean;
  readonly note: (text: string) => void;
}

const COMPACTION_MS = 5000;
/** Time within which abandoned streams, watchers and connections must be closed. */
const RESOURCES_MS = 10_000;
/** Time within which a store must have freed the space of its deleted values. */
const SPACE_MS = 20_000;

/**
 * Runs the checks that need the end of the run: histories, watches, resources, tables and space. In half of the
 * runs the tables are checked again after a power cut.
 */
export function finalChecks(input: FinalInput): void {
  checkHistories(input);
  checkResources(input);
  if (input.failed()) return;
  checkStates(input);
  if (!input.failed()) checkSpace(input);
  if (input.options.sideScenarios) checkSideScenarios(input);
  if (input.failed() || input.rng.chance(1, 2)) return;
  const { cluster, note } = input;
  note('all lose power, once more');
  for (const node of cluster.nodes) node.crash(input.rng.pick(['none', 'mixed', 'prefix'] as const));
  cluster.startAll();
  checkStates(input);
}

function checkSideScenarios(input: FinalInput): void {
  if (!input.failed()) checkDataDir(input);
  if (!input.failed()) checkCompaction(input);
  if (!input.failed()) checkListScenario(input);
  if (!input.failed()) checkSecondWorld(input);
  if (!input.failed()) checkDivergence(input);
  if (!input.failed()) checkLeaseScenario(input);
  if (!input.failed()) checkMemoryScenario(input);
  if (!input.failed()) checkHandOverScenario(input);
}

function checkDataDir({ oracle, options }: FinalInput): void {
  const found = dataDirScenario(options.seed);
  if (found !== null) oracle.report('data directory', found);
}

function checkCompaction({ oracle, options }: FinalInput): void {
  const situation = drawnCompactionSituation(options);
  const found = situation === null ? null : compactionScenario(options.seed, situation);
  if (found !== null) oracle.report('adaptive compaction', found);
}

function checkListScenario({ oracle, options }: FinalInput): void {
  const found = options.lists ? listScenario(options.seed) : null;
  if (found !== null) oracle.report('I26 member list', found);
}

function checkSecondWorld({ oracle, options }: FinalInput): void {
  const found = options.secondWorld ? worldsScenario(options.seed) : null;
  if (found !== null) oracle.report('second world', found);
}

function checkDivergence({ oracle, options }: FinalInput): void {
  const found = options.divergence ? divergenceScenario(options.seed) : null;
  if (found !== null) oracle.report('quarantine', found);
}

function checkLeaseScenario({ oracle, options }: FinalInput): void {
  const found = options.leaseTransfers ? leaseScenario(options.seed) : null;
  if (found !== null) oracle.report('I12 leases', found);
}

function checkMemoryScenario({ oracle, options }: FinalInput): void {
  const found = hasMemoryScenario(options) ? memoryScenario(options.seed) : null;
  if (found !== null) oracle.report('I25 memory', found);
}

function checkHandOverScenario({ oracle, options }: FinalInput): void {
  const found = handOverScenario(options.seed);
  if (found !== null) oracle.report('leadership', found);
}

function checkHistories({ oracle, records, watches, others, rng }: FinalInput): void {
  const { log } = oracle.model;
  const keys = [...new Set(log.flatMap((entry) => entry.events.map((event) => event.kv.key)))];
  const sampleKeys = rng.shuffle(keys).slice(0, 3);
  const found: Violation[] = [...checkHistory({ records, log, sampleKeys }).violations];
  found.push(...checkWatches(watches, log));
  for (const client of others) found.push(...(client.violations?.() ?? []));
  for (const violation of found) oracle.violations.push(violation);
  if (found.length > 0) oracle.onViolation?.();
}

/** Watchers and streams of a client's core: with and without a required leader. */
const CORE_WATCHES = 3;
const CORE_STREAMS = 2;

function checkResources({ cluster, options, oracle }: FinalInput): void {
  const { watchers, others } = options;
  const core = others.core ?? 0;
  const limits = {
    streams: watchers + CORE_STREAMS * core,
    watchers: watchers + CORE_WATCHES * core,
    // Two connections in each direction to each peer, those of the clients, and some that are being replaced.
    connections: 4 * cluster.nodes.length + 2 * core + 2 * (others.lockers ?? 0) + 2,
    // Each connection has a timer.
    events: 12 + 5 * cluster.nodes.length,
  };
  const wrong = (): string | null => {
    const held = cluster.nodes.flatMap((node) => {
      const { name, member } = node;
      return member === null ? [] : [{ name, ...node.held(), ...member.metrics() }];
    });
    return leakedResources(held, limits);
  };
  // A client that has moved to another member may still be closing its old stream, and a member's own proposal that was lost
  // with its leader ends at the request timeout.
  const limitMs = RESOURCES_MS + Math.max(...cluster.nodes.map(({ config }) => requestTimeoutMs(config)));
  for (let ms = 0; ms < limitMs && wrong() !== null; ms += 100) cluster.run(100);
  const left = wrong();
  if (left !== null) oracle.report('I16 resources', left);
}

/** I20: checks the bounds of each undamaged member's disk, defragments one member, and runs the scenario. */
function checkSpace({ cluster, options, oracle, rng }: FinalInput): void {
  const nodes = cluster.nodes.filter((node) => node.ready && !node.leaving && !node.rotten);
  const beyond = (node: SimNode): string | null => {
    const [dir, store] = [folderOf(node), storeOf(node, folderOf(node))];
    const other = node.disk.list(dir).find((name) => /^db-\d+$/.test(name) && `${dir}/${name}` !== store);
    if (other !== undefined) return `the store ${other} is left over`;
    return tooManyOpen(node) ?? beyondBounds(measure(node, store), options.tuning.valueFileBytes);
  };
  for (const node of nodes) {
    for (let ms = 0; beyond(node) !== null; ms += 500) {
      if (ms >= SPACE_MS) return oracle.report('I20 space', `${node.name}: ${beyond(node)}`);
      cluster.run(500);
    }
  }
  const wrong = nodes.length > 0 ? keptByDefragment(cluster, rng.pick(nodes)) : null;
  const found = wrong ?? (options.sideScenarios ? spaceScenario(options.seed, rng.split('drill')) : null);
  if (found !== null) oracle.report('I20 space', found);
}

function folderOf(node: SimNode): string {
  return `${node.config.dataDir}/member/keel`;
}

function keptByDefragment(cluster: SimCluster, node: SimNode): string | null {
  const rowCount = (): number | undefined => node.member?.inside.backend.rowCount;
  const before = rowCount();
  const ended = ask<true>(cluster, node, (member, done) =>
    member.defragment({ ok: () => done(true), fail: (err) => done(true, err) }),
  );
  if (ended === null) return `${node.name} does not finish a defragmentation`;
  // A compaction that was still running has deleted further rows.
  if (rowCount() !== before) return null;
  const remains = deletedRemains(node, storeOf(node, folderOf(node)));
  return remains === null ? null : `${node.name}, after a defragmentation: ${remains}`;
}

/** I11: compares all tables of all members with each other and with the model. */
function checkStates(input: FinalInput): void {
  // A proposal without a response may still be applied; compare again then.
  for (let before = -1; before !== input.oracle.applied; ) {
    before = input.oracle.applied;
    if (!input.settle.again(input.failed)) return;
    const found = statesNow(input);
    if (input.failed()) return;
    if (before === input.oracle.applied && found !== null) input.oracle.report(...found);
  }
}

/** @returns rule and message of a violation, or null. It only counts if nothing was applied meanwhile */
function statesNow(
  { cluster, oracle, failed }: Pick<FinalInput, 'cluster' | 'oracle' | 'failed'>,
  mayWait = true,
): Parameters<Oracle['report']> | null {
  const hashes = new Map<number, string>();
  for (const node of cluster.nodes) {
    if (node.leaving) continue;
    const hash = ask<number>(cluster, node, (member, done) => member.hash({ ok: done, fail: (err) => done(-1, err) }));
    if (hash !== null) hashes.set(hash, `${hashes.get(hash) ?? ''} ${node.name}`);
    if (failed()) return null;
    const wrong = wrongRows(cluster, oracle, node);
    if (wrong !== null) return wrong;
    const leases = node.member?.leases().map(String).sort() ?? [];
    const expected = [...oracle.model.leases].sort();
    if (leases.join() !== expected.join()) {
      return ['I11 leases', `${node.name} has the leases [${leases}], but should have [${expected}]`];
    }
  }
  if (hashes.size <= 1) return null;
  if (mayWait) {
    // Members compact at different speeds, and rows not deleted yet are in the hash.
    cluster.run(COMPACTION_MS, failed);
    return statesNow({ cluster, oracle, failed }, false);
  }
  const text = [...hashes].map(([hash, names]) => `${hash}:${names}`).join('; ');
  return ['I11 equal hashes', `of the whole database: ${text}`];
}

function wrongRows(cluster: SimCluster, oracle: Oracle, node: SimNode): Parameters<Oracle['report']> | null {
  const req = { ...makeRangeRequest(), key: '\0', rangeEnd: '\0', serializable: true };
  const rows = ask<readonly Buffer[]>(cluster, node, (member, done) =>
    member.range(req, AS_ROOT, { ok: ({ kvs }) => done(kvs), fail: (err) => done([], err) }),
  );
  // The member has found damage and refuses to serve.
  if (rows === null && node.rotten) return null;
  if (rows === null) return ['I15 liveness', `${node.name} does not answer a read of its own state`];
  const kvs = rows.map(kvOf) as Kv[];
  const expected = [...oracle.model.kvs.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
  for (let i = 0; i < Math.max(kvs.length, expected.length); i++) {
    if (sameKv(kvs[i] ?? null, expected[i] ?? null)) continue;
    const text = `${node.name} has a wrong key${contrast(kvText(expected[i]), kvText(kvs[i]))}`;
    return ['I11 keys', text, [], [expected[i], kvs[i]].filter((kv) => kv !== undefined)];
  }
  return null;
}

function ask<T>(
  cluster: SimCluster,
  node: SimNode,
  send: (member: Member, done: (value: T, err?: Error) => void) => void,
): T | null {
  const got: { value: T; err: Error | undefined }[] = [];
  node.enter((member) => send(member, (value, err) => got.push({ value, err })));
  cluster.run(10_000, () => got.length > 0);
  const answer = got[0];
  return answer === undefined || answer.err !== undefined ? null : answer.value;
}
