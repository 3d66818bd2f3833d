import { Rng } from '../../../base/util/rng.js';
import type { MemberConfig, MemberTuning } from '../../../store/server/index.js';
import { defaultTuning } from '../../../store/server/index.js';
import type { FaultKind } from '../faults/kinds.js';
import { lostVolume } from '../faults/lost-volume.js';
import { FAULT_KINDS } from '../faults/registry.js';
import type { Overrides, Profile, SimOptions } from '../options.js';
import { drawClients } from '../workload/client-kinds.js';

/**
 * The sizes of a run. Each is one of its numbers, which are in rising order, for shrinking. Seeds and the property of
 * `npm run test:faults` both pick from these lists and from the `counts` of the kinds of clients, so they try the same mixes.
 */
export const SIZES = {
  members: [1, 3, 3, 3, 3, 3, 3, 5],
  clients: [1, 2, 3, 3, 4, 4, 5, 5, 6, 6, 7, 7, 8, 8],
  watchers: [0, 1, 2, 3, 4, 5],
  leaseHolders: [0, 1, 2, 3],
} as const;

/** Draws a seed's options. Each group has its own random stream, so that a new option does not change the others. */
export function drawOptions(seed: number, overrides: Overrides = {}): SimOptions {
  const root = new Rng(seed).split('options');
  const profile = overrides.profile ?? drawProfile(root.split('profile'));
  const load = root.split('load');
  const calm = profile === 'calm';
  const drawn: SimOptions = {
    seed,
    profile,
    members: root.split('members').pick(SIZES.members),
    lists: false,
    sideScenarios: true,
    aimed: false,
    secondWorld: root.split('second world').chance(7, 20),
    divergence: root.split('divergence').chance(1, 5),
    leaseTransfers: root.split('lease transfers').chance(1, 5),
    restored: root.split('restored').chance(1, 4),
    beginning: root.split('late start').chance(1, 5)
      ? root.split('beginning').pick(['late-member', 'early-learner'])
      : 'together',
    olderMember: root.split('older member').chance(1, 6),
    backup: root.split('backup').chance(1, 4)
      ? root.split('destination').pick(['steady', 'troubled', 'troubled'])
      : 'none',
    loadMs: load.between(8, 24) * 1000,
    clients: calm ? load.between(3, 12) : load.pick(SIZES.clients),
    opsPerSecond: calm ? load.between(100, 250) : load.between(20, 120),
    inSeries: false,
    watchers: load.pick(SIZES.watchers),
    leaseHolders: load.pick(SIZES.leaseHolders),
    others: drawClients(root.split('other clients')),
    keys: load.pick([4, 10, 10, 30, 100]),
    valueBytesMax: load.pick([16, 64, 300, 2000]),
    clientLossPpm: calm ? 0 : load.pick([0, 0, 1_000, 20_000]),
    surpriseOrder: root.split('order').chance(1, 2),
    driftPpm: root.split('drift').pick([50, 500, 500, calm ? 500 : 100_000]),
    faultKinds: drawKinds(profile, root.split('faults')),
    progress: true,
    faultEveryMs: root.split('fault rate').pick([300, 800, 1500, 3000]),
    net: drawNet(root.split('net')),
    disk: { syncUsMax: root.split('disk').pick([1_000, 3_000, 10_000]) },
    store: { writeBufferBytes: root.split('store').pick([4, 16, 64]) * 1024 },
    config: {
      ...drawConfig(root.split('config')),
      ...drawMaintenance(root.split('care')),
      ...drawBudget(root.split('budget')),
    },
    mixedConfig: root.split('mixed config').chance(1, 6),
    deadUrl: root.split('dead url').chance(1, 12) ? root.split('dead how').pick(['refused', 'silent']) : 'none',
    tuning: { ...drawTuning(root.split('tuning')), ...drawComparison(root.split('comparison')) },
  };
  const narrow = profile === 'swarm' && root.split('narrow').chance(1, 10);
  const distant = profile === 'swarm' && root.split('distant').chance(1, 25);
  const isThin = profile === 'swarm' && (overrides.faultKinds ?? drawn.faultKinds).includes('thin-line');
  const bulk = isThin ? loaded(drawn, root.split('wide').chance(2, 3)) : {};
  const inSeries = overrides.inSeries ?? (overrides.opsPerSecond === undefined && root.split('series').chance(1, 6));
  const series = inSeries ? serial(drawn) : {};
  const options = { ...drawn, ...series, ...bulk, ...(narrow ? narrowed(drawn) : distant ? spread(drawn) : {}) };
  const others = overrides.others ?? options.others;
  // A slow reader's value, or a lister's keys, would alone exceed a small quota.
  const quota = others['slow-readers'] || others.listers ? { quotaBackendBytes: 0 } : {};
  const reads = others.listers
    ? drawReadLimits(root.split('read limits'))
    : drawWatchLimits(root.split('watch limits'));
  const all = { ...options, config: { ...options.config, ...quota }, tuning: { ...options.tuning, ...reads } };
  const losesVolumes =
    overrides.faultKinds?.includes(lostVolume.name) ?? (!calm && root.split('lost volumes').chance(1, 6));
  const mayRejoin = !overrides.others?.operators && !overrides.olderMember && overrides.beginning === undefined;
  const mayFollowLists = mayRejoin && overrides.members === undefined && overrides.faultKinds === undefined;
  if (overrides.lists ?? (mayFollowLists && root.split('lists').chance(1, 5))) {
    return { ...all, ...followingLists(all, root.split('list faults')), ...overrides };
  }
  return { ...all, ...(losesVolumes && mayRejoin ? rejoining(all) : {}), ...overrides };
}

/**
 * Options for members with --auto-rejoin. They start together, as they must. No operator changes the members, since a removal
 * beside a lost volume can cost the quorum for good.
 */
function rejoining(drawn: SimOptions): Partial<SimOptions> {
  return {
    beginning: 'together',
    olderMember: false,
    others: { ...drawn.others, operators: 0 },
    faultKinds: [...drawn.faultKinds, lostVolume.name],
    config: { ...drawn.config, autoRejoin: true },
  };
}

/** Options for members with --members-file. Changes take long, so the run is longer and its load lighter. */
function followingLists(drawn: SimOptions, rng: Rng): Partial<SimOptions> {
  return {
    ...rejoining(drawn),
    // Only a run without other faults can show that a change has cost the quorum.
    ...((drawn.profile === 'calm' || rng.chance(1, 5)) && { faultKinds: [] }),
    lists: true,
    deadUrl: 'none',
    progress: false,
    loadMs: Math.min(50_000, 3 * drawn.loadMs),
    opsPerSecond: Math.ceil(drawn.opsPerSecond / 8),
    faultEveryMs: 2 * drawn.faultEveryMs,
  };
}

/** Draws no memory budget, or one in which the log in memory, the caches and the admitted writes hold a few entries each. */
function drawBudget(rng: Rng) {
  return { memoryBudget: rng.chance(1, 4) ? rng.pick([100_000, 400_000, 2_000_000]) : 0 };
}

/** Draws, for a third of the runs, limits under which a revision of a few events is large, and a few plans fill their memory. */
function drawWatchLimits(rng: Rng) {
  if (!rng.chance(1, 3)) return {};
  return {
    readMemoryBytes: rng.pick([5000, 256 << 20]),
    readSliceKeys: rng.pick([1, 4, 30]),
    readPieceBytes: rng.pick([40, 200, 1000]),
  };
}

/** Draws limits under which a list of some hundred keys is a large read, and a few such lists fill the budget. */
function drawReadLimits(rng: Rng) {
  return {
    readMemoryBytes: rng.pick([30_000, 100_000, 300_000, 256 << 20]),
    readSliceKeys: rng.pick([8, 30, 100]),
    readPieceBytes: rng.pick([200, 1000, 4000]),
  };
}

/**
 * Options that make a follower need compacted entries while its window is full: the log is compacted right after the
 * applied index, one small append is in flight at a time, and appends are dropped.
 */
function narrowed(drawn: SimOptions): Partial<SimOptions> {
  const [first] = drawn.faultKinds;
  return {
    members: 3,
    opsPerSecond: Math.max(60, drawn.opsPerSecond),
    faultKinds: ['swamp', ...(first === undefined || first === 'swamp' ? [] : [first])],
    faultEveryMs: 300,
    config: { ...drawn.config, snapshotCount: 5, snapshotCatchUpEntries: 0 },
    tuning: { ...drawn.tuning, maxInflightMessages: 1, maxAppendBytes: 100 },
  };
}

/**
 * Options that fill a thin line.
 * @param isWide whether windows and quota are the default ones, so that the line alone is the limit
 */
function loaded(drawn: SimOptions, isWide: boolean): Partial<SimOptions> {
  const others = { ...drawn.others, 'bulk-writers': 1 };
  if (!isWide) return { others };
  const { maxAppendBytes, maxInflightMessages, peerPendingBytesMax } = defaultTuning;
  return {
    others,
    config: { ...drawn.config, quotaBackendBytes: 0, memoryBudget: 0 },
    tuning: { ...drawn.tuning, maxAppendBytes, maxInflightMessages, peerPendingBytesMax },
  };
}

/** Options under which rounds follow each other quickly, and some followers have no client. */
function serial(drawn: SimOptions): Partial<SimOptions> {
  return {
    inSeries: true,
    watchers: Math.min(drawn.watchers, 1),
    leaseHolders: Math.min(drawn.leaseHolders, 1),
    net: { ...drawn.net, maxDelayUs: 500 },
    disk: { syncUsMax: 1000 },
    tuning: { ...drawn.tuning, spareGapMs: 100 },
  };
}

/** Options for members that are up to a second apart, with the timeouts that an operator would give them. */
function spread(drawn: SimOptions): Partial<SimOptions> {
  return {
    loadMs: 2 * drawn.loadMs,
    opsPerSecond: 20,
    faultKinds: ['long-line', ...drawn.faultKinds.filter((kind) => kind !== 'long-line').slice(0, 2)],
    faultEveryMs: 3000,
    config: { ...drawn.config, heartbeatMs: 500, electionMs: 5000 },
    mixedConfig: false,
  };
}

function drawProfile(rng: Rng): Profile {
  const tenth = rng.below(10);
  return tenth === 0 ? 'calm' : tenth === 1 ? 'storm' : 'swarm';
}

function drawKinds(profile: Profile, rng: Rng): FaultKind[] {
  if (profile === 'calm') return [];
  const kinds = FAULT_KINDS.filter((kind) => kind !== lostVolume.name);
  if (profile === 'storm') return kinds;
  return rng.shuffle(kinds).slice(0, rng.between(2, 4));
}

function drawNet(rng: Rng): SimOptions['net'] {
  return { maxDelayUs: rng.pick([500, 1500, 5000, 20_000]), slowOneIn: rng.pick([0, 100, 1000]) };
}

function drawConfig(rng: Rng) {
  const heartbeatMs = rng.pick([50, 100, 100]);
  return {
    heartbeatMs,
    electionMs: 10 * heartbeatMs,
    snapshotCount: rng.pick([5, 5, 10, 20, 100, 10_000, 10_000]),
    snapshotCatchUpEntries: rng.pick([0, 0, 1, 5, 20, 100]),
    maxWals: rng.pick([2, 5]),
    compactionBatchLimit: rng.between(3, 100),
    preVote: rng.chance(9, 10),
    strictReconfigCheck: rng.chance(1, 3),
  };
}

/** Draws the settings of quota, corruption checks, compaction and lease checkpoints. */
function drawMaintenance(rng: Rng) {
  return {
    quotaBackendBytes: rng.pick([0, 0, 0, 30_000, 60_000, 150_000]),
    corruptCheckMs: rng.pick([0, 700, 3000]),
    compactHashCheck: rng.chance(1, 2),
    compactHashCheckMs: rng.pick([300, 2000]),
    initialCorruptCheck: rng.chance(1, 3),
    leaseCheckpoint: rng.chance(1, 2),
    compactionSleepMs: rng.pick([0, 0, 1, 10]),
    autoDefrag: rng.chance(1, 2),
    compactNearQuota: rng.chance(1, 4),
  };
}

function drawComparison(rng: Rng) {
  return {
    stateHashEvery: rng.pick([1, 1, 1, 8]),
    stateHashCheckMs: rng.pick([300, 2000]),
    leaseCheckpointMs: rng.pick([500, 1500]),
  };
}

/** Draws a member's own settings for a mixed cluster. */
export function drawMemberConfig(rng: Rng): Partial<MemberConfig> {
  return { ...drawConfig(rng), preVote: rng.chance(1, 2), maxLearners: rng.pick([1, 2]), autoDefrag: rng.chance(1, 2) };
}

function drawTuning(rng: Rng): MemberTuning {
  return {
    ...defaultTuning,
    walSegmentBytes: rng.pick([4, 8, 16, 64]) * 1024,
    flushIntervalMs: rng.pick([5, 20, 100, 500, 3000]),
    flushBytes: rng.pick([200, 2000, 20_000, 4 << 20]),
    maxAppendBytes: rng.pick([100, 300, 1000, 10_000, 1 << 20]),
    peerPendingBytesMax: rng.pick([2000, 128 << 20, 128 << 20, 128 << 20]),
    maxInflightMessages: rng.pick([1, 2, 4, 8, 512]),
    maxCommittedBytesPerReady: rng.pick([100, 300, 1000, 4 << 20]),
    readIndexRetryMs: rng.pick([100, 500]),
    leaseCheckMs: rng.pick([100, 500]),
    leaseRevokeRate: rng.pick([2, 10, 1000]),
    watchFragmentBytes: rng.pick([300, 2000, 1 << 20]),
    valueCacheBytes: rng.pick([0, 1000, 100_000, 64 << 20]),
    checkpointRows: rng.pick([1, 20, 200]),
    checkpointIntervalMs: rng.pick([50, 500, 5000]),
    txnSliceKeys: rng.pick([1, 3, 2000]),
    largeRowBytes: rng.pick([1, 40, 200, 4 << 10]),
    valueFileBytes: rng.pick([300, 3000, 64 << 20]),
  };
}
