import type { Cluster, Member } from '../../support/servers/cluster.js';
import { sleep } from '../../support/servers/member-process.js';
import { DEGRADED_FAULTS } from './degraded.js';
import { setDisk } from './disk.js';
import { cutOffUnderGoClient } from './go-calls.js';
import type { Load } from './load.js';
import { fill } from './load.js';
import type { Network } from './network.js';
import { hostName, hostOf } from './network.js';
import { snapshotsOf, timeUntil } from './observe.js';
import { median } from './table.js';
import type { Round } from './trial.js';

/** A healthy cluster, by the roles at the start of a round. */
export interface Scene {
  readonly cluster: Cluster;
  readonly network: Network;
  readonly leader: Member;
  readonly follower: Member;
  /** The other follower. The clients call it, and no fault stops it. */
  readonly sound: Member;
  /** A member that is neither added nor started. */
  readonly newcomer: Member;
  readonly load: Load;
  readonly joinMegabytes: number;
  /** Program of a `GoClient`, for a fault with `usesGo`. */
  readonly goClient: string;
  /** @returns ms until the member has caught up; Infinity after the limit */
  level(member: Member, limitMs?: number): Promise<number>;
}

export interface Fault {
  readonly title: string;
  /** Times that one cluster suffers it. Default 1. */
  readonly rounds?: number;
  /** The pause of writes includes a random election timeout. */
  readonly elects?: boolean;
  readonly flags?: string[];
  /** Puts the members on disk.c, with syncs of this duration. Default: the real disk. */
  readonly syncMs?: number;
  /** Peer URLs have names in place of addresses. */
  readonly usesNames?: boolean;
  readonly usesGo?: boolean;
  /** Default 50. */
  readonly writesPerSecond?: number;
  /** Runs before the load starts. */
  prepare?(scene: Scene): Promise<void>;
  /** Causes the fault and ends it. */
  run(scene: Scene): Promise<Partial<Round>>;
}

/** Longest wait for something that takes seconds when all is well. */
export const LIMIT_MS = 30_000;
/** Longer than the TTL of the leases. */
const OUTAGE_MS = 6000;

/** @returns flags for a log of so many entries, up to twice as many */
const logOf = (entries: number) => [`--snapshot-count=${entries}`, `--snapshot-catchup-entries=${entries}`];

function followerMisses(megabytes: number, valueBytes: number) {
  return async ({ leader, follower }: Scene): Promise<void> => {
    await follower.process.kill9();
    await fill(leader, megabytes, valueBytes);
  };
}

async function catchUp({ level }: Scene, member: Member, limitMs?: number) {
  member.process.start();
  const [startMs, levelMs] = await Promise.all([
    timeUntil(() => member.process.log() !== '', LIMIT_MS),
    level(member, limitMs),
  ]);
  return { startMs, levelMs, snapshots: snapshotsOf(member) };
}

async function vanish({ network }: Scene, member: Member): Promise<void> {
  await network.unplug(hostOf(member));
  await member.process.kill9();
}

function diskHangs(role: 'leader' | 'follower', syncMs: number): Pick<Fault, 'syncMs' | 'run'> {
  return {
    syncMs,
    async run(scene) {
      const member = scene[role];
      setDisk(scene.cluster.dir, member.name, 'hang');
      await sleep(OUTAGE_MS);
      setDisk(scene.cluster.dir, member.name, syncMs);
      return { levelMs: await scene.level(member) };
    },
  };
}

export const FAULTS: Record<string, Fault> = {
  'leader-killed': {
    title: "the leader's process is killed",
    rounds: 5,
    elects: true,
    async run(scene) {
      const { leader, load } = scene;
      await leader.process.kill9();
      await timeUntil(load.nextWrite(), LIMIT_MS);
      return catchUp(scene, leader);
    },
  },
  'leader-vanishes': {
    title: "the leader's host vanishes",
    rounds: 5,
    elects: true,
    async run(scene) {
      const { network, leader, load } = scene;
      await vanish(scene, leader);
      await timeUntil(load.nextWrite(), LIMIT_MS);
      await network.plug(hostOf(leader));
      return catchUp(scene, leader);
    },
  },
  'leader-frozen': {
    title: 'the leader is frozen for 6 s',
    rounds: 2,
    elects: true,
    async run({ leader, level }) {
      leader.process.pause();
      await sleep(OUTAGE_MS);
      leader.process.resume();
      return { levelMs: await level(leader) };
    },
  },
  'follower-vanishes': {
    title: 'a follower is cut off for 8 s',
    async run({ network, follower, level }) {
      await network.unplug(hostOf(follower));
      await sleep(8000);
      await network.plug(hostOf(follower));
      return { levelMs: await level(follower) };
    },
  },
  'follower-cut': {
    title: 'a follower is cut off from its peers, but not from a Go client with nine watches',
    usesGo: true,
    run: cutOffUnderGoClient,
  },
  'leader-vanishes-in-snapshot': {
    title: "the leader's host vanishes while it sends a snapshot",
    elects: true,
    flags: logOf(100),
    prepare: followerMisses(10, 10_000),
    async run(scene) {
      const { network, leader, follower, level } = scene;
      await network.throttle(hostOf(follower), 2);
      follower.process.start();
      if ((await timeUntil(() => snapshotsOf(follower) > 0, LIMIT_MS)) > LIMIT_MS)
        throw new Error('no snapshot was sent');
      await sleep(1000);
      await vanish(scene, leader);
      await network.unthrottle(hostOf(follower));
      return { levelMs: await level(follower), snapshots: snapshotsOf(follower) };
    },
  },
  'leader-disk': {
    title: "the leader's disk (3 ms a sync) hangs for 6 s",
    rounds: 2,
    elects: true,
    ...diskHangs('leader', 3),
  },
  'leader-fast-disk': {
    title: "the leader's disk (syncs at once) hangs for 6 s",
    rounds: 2,
    elects: true,
    ...diskHangs('leader', 0),
  },
  'follower-disk': { title: "a follower's disk hangs for 6 s", ...diskHangs('follower', 3) },
  'thin-log': {
    title: 'a follower fetches 16 MB of log at 2 MB/s',
    prepare: followerMisses(16, 50_000),
    async run(scene) {
      await scene.network.throttle(hostOf(scene.follower), 2);
      return catchUp(scene, scene.follower);
    },
  },
  'far-snapshot': {
    title: 'a follower fetches a snapshot of 60 MB at 100 ms round trip',
    flags: logOf(1000),
    prepare: followerMisses(60, 20_000),
    async run(scene) {
      await scene.network.delay(hostOf(scene.follower), 50);
      return catchUp(scene, scene.follower);
    },
  },
  'thin-snapshot': {
    title: 'a follower fetches a snapshot of 8 MB at 1 MB/s, and writes outrun the log',
    flags: logOf(100),
    prepare: followerMisses(8, 10_000),
    async run(scene) {
      await scene.network.throttle(hostOf(scene.follower), 1);
      return catchUp(scene, scene.follower);
    },
  },
  'long-line': {
    title: 'all members are 350 ms of round trip apart',
    flags: ['--election-timeout', '3000'],
    async prepare({ network, leader, follower, sound }) {
      // A round trip passes the lines of two hosts twice.
      for (const member of [leader, follower, sound]) await network.delay(hostOf(member), 350 / 4);
    },
    async run({ cluster, follower, sound }) {
      const times: number[] = [];
      const read = async ({ name }: Member): Promise<void> => {
        const began = performance.now();
        const { ok } = await cluster
          .client(name)
          .run({ kind: 'range', key: 'k', rangeEnd: '', revision: 0, serializable: false }, 4000);
        times.push(ok ? performance.now() - began : Number.POSITIVE_INFINITY);
      };
      const end = performance.now() + OUTAGE_MS;
      while (performance.now() < end) await Promise.all([follower, sound].map(read));
      return { readMs: median(times) };
    },
  },
  ...DEGRADED_FAULTS,
  'silent-names': {
    title: "a follower is gone, its name gets no answer, and after 10 s the leader's process restarts",
    elects: true,
    usesNames: true,
    async run(scene) {
      const { network, leader, follower } = scene;
      network.silentNames.add(hostName(hostOf(follower)));
      await follower.process.kill9();
      await sleep(10_000);
      await leader.process.kill9();
      return catchUp(scene, leader);
    },
  },
  join: {
    title: 'a new member joins under 1,000 writes a second',
    flags: ['--quota-backend-bytes', String(2 ** 36)],
    writesPerSecond: 1000,
    // At least 20,000 entries, so that the log of a small database does not reach back to its start either.
    prepare: ({ leader, joinMegabytes }) => fill(leader, joinMegabytes, Math.min(10_000, joinMegabytes * 50)),
    async run(scene) {
      const { cluster, leader, newcomer, joinMegabytes } = scene;
      const request = { peerURLs: [newcomer.peerUrl], isLearner: true };
      const add = () =>
        cluster.client(leader.name).call('Cluster/MemberAdd', 'MemberAddRequest', 'MemberAddResponse', request, 5000);
      // Members refuse a change until they have been connected for five seconds.
      if ((await timeUntil(async () => (await add()).ok, LIMIT_MS)) > LIMIT_MS)
        throw new Error('member add is refused');
      // The newcomer asks any member for the list, and ends if it is not in it.
      await sleep(500);
      return catchUp(scene, newcomer, LIMIT_MS + joinMegabytes * 200);
    },
  },
};
