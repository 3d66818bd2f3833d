/** I17 under faults that begin together under a stable leader, and last. src/sim/README.md says when progress is due. */
import { Rng } from '../../../src/base/util/rng.js';
import { AS_ROOT } from '../../../src/sim/caller.js';
import type { SimNode } from '../../../src/sim/env/node.js';
import { CLEAR_LINE } from '../../../src/sim/selftest/faults/degraded.js';
import { HandOverHarness } from '../../../src/sim/selftest/scenarios/hand-over/harness.js';
import { FOR_GOOD_MS, slowDisk, unservedCalls } from '../../sim/support/lasting-faults.js';
import type { Note, SteppedRun } from './steps-layer.js';
import { stepsLayer } from './steps-layer.js';

// The check states its own limits. If it took them from the members' code, a mistake there would widen the limits too.
const SYNC_MS_MAX = 2500;
/** Half an election timeout. */
const ROUND_TRIP_MS_MAX = 500;
/** The cluster must serve for one whole period in one term, and has this many periods to get there. */
const PERIOD_MS = 15_000;
const PERIODS = 5;
/** A leader that could go on may give way only if the election ends within this time. */
const LEADERLESS_MS_MAX = 3000;
const SAMPLE_MS = 100;

/** Members are numbered from the first leader on, and the learners come last. */
type Fault =
  | { readonly kind: 'down' | 'paused'; readonly at: number }
  /** Infinity stands for a sync that never returns. */
  | { readonly kind: 'disk'; readonly at: number; readonly syncMs: number }
  /** Infinity stands for a cut. */
  | { readonly kind: 'link'; readonly at: number; readonly to: readonly number[]; readonly roundTripMs: number };

function drawFault(rng: Rng, members: readonly number[]): Fault {
  const kind = rng.pick(['down', 'paused', 'link', 'link', 'disk', 'disk', 'disk', 'disk'] as const);
  if (kind === 'down' || kind === 'paused') return { kind, at: rng.pick(members) };
  const at = rng.chance(1, 3) ? 0 : rng.pick(members);
  if (kind === 'disk') {
    const syncMs = rng.chance(1, 10) ? Infinity : rng.between(100, rng.pick([SYNC_MS_MAX, SYNC_MS_MAX, 7000]));
    return { kind, at, syncMs };
  }
  const others = members.filter((member) => member !== at);
  const to = rng.chance(1, 2) ? others : [rng.pick(others)];
  return { kind, at, to, roundTripMs: rng.pick([20, 100, 400, 1000, 2000, Infinity, Infinity, Infinity]) };
}

/** Finds a quorum of voters that are near each other and sync in time. It includes the first leader, unless that does not run. */
function dueQuorum(voters: number, faults: readonly Fault[]): number[] | undefined {
  const works = (member: number): boolean =>
    faults.every((f) => f.at !== member || f.kind === 'link' || (f.kind === 'disk' && f.syncMs <= SYNC_MS_MAX));
  const isFar = (a: number, b: number): boolean =>
    faults.some((f) => f.kind === 'link' && f.at === a && f.to.includes(b) && f.roundTripMs > ROUND_TRIP_MS_MAX);
  const all = Array.from({ length: voters }, (_, i) => i);
  const groups = Array.from({ length: 2 ** voters }, (_, bits) => all.filter((member) => (bits >> member) & 1));
  const isLeaderGone = faults.some((f) => f.at === 0 && (f.kind === 'down' || f.kind === 'paused'));
  return groups
    .filter((group) => 2 * group.length > voters && (isLeaderGone || group.includes(0)))
    .find((group) => group.every((a) => works(a) && !group.some((b) => isFar(a, b))));
}

function addLearner(harness: HandOverHarness, name: string): SimNode {
  const { cluster, leader } = harness;
  // A member may be added only after the voters have been connected for five seconds.
  harness.run(6000);
  const request = { peerUrls: [`http://${name}:2380`], isLearner: true };
  harness.call(leader, (member, done) => member.memberAdd(request, AS_ROOT, done));
  harness.run(1000);
  const others = cluster.nodes.map((node) => ({ name: node.name, peerUrls: node.config.advertisePeerUrls }));
  const learner = cluster.addNode(name, others);
  learner.start();
  cluster.run(30_000, () => learner.ready);
  if (!learner.ready) throw new Error('the learner has not joined');
  return learner;
}

/** @returns the fault in words */
function begin({ scene }: HandOverHarness, nodes: readonly SimNode[], fault: Fault): string {
  const node = nodes[fault.at]!;
  switch (fault.kind) {
    case 'down':
      node.crash('process');
      return `${node.name} is down`;
    case 'paused':
      node.pause();
      return `${node.name} is paused`;
    case 'disk':
      if (fault.syncMs === Infinity) node.hangDisk();
      else slowDisk(node, fault.syncMs);
      return `a sync of ${node.name} takes ${fault.syncMs} ms`;
    case 'link': {
      const peers = fault.to.map((member) => nodes[member]!);
      const pairs = scene.pairs([node], peers);
      if (fault.roundTripMs === Infinity) scene.cut(pairs, FOR_GOOD_MS);
      else scene.shape(pairs, { ...CLEAR_LINE, delayUs: 500 * fault.roundTripMs }, FOR_GOOD_MS);
      return `a round trip from ${node.name} to ${peers.map(({ name }) => name).join(', ')} takes ${fault.roundTripMs} ms`;
    }
  }
}

/** @returns a function that tells the longest time so far in which no member has led, in ms */
function timeElections({ cluster }: HandOverHarness): () => number {
  let currentMs = 0;
  let longestMs = 0;
  const sample = (): void => {
    currentMs = cluster.leader() === null ? currentMs + SAMPLE_MS : 0;
    longestMs = Math.max(longestMs, currentMs);
    cluster.engine.schedule(1000 * SAMPLE_MS, sample);
  };
  sample();
  return () => longestMs;
}

interface LastingRun extends SteppedRun<Fault> {
  play(faults: readonly Fault[], note?: Note): 'shown' | 'not due';
}

export function drawLastingFaults(seed: number): LastingRun {
  const rng = new Rng(seed).split('lasting faults');
  const voters = rng.pick([2, 3, 3, 3, 4, 5]);
  const hasLearner = rng.chance(1, 4);
  const members = Array.from({ length: voters + Number(hasLearner) }, (_, i) => i);
  return {
    setting: `a cluster of ${voters} voters${hasLearner ? ' and a learner' : ''}`,
    steps: Array.from({ length: rng.pick([1, 2, 2, 3, 3]) }, () => drawFault(rng, members)),
    play(faults, note = () => {}) {
      const quorum = dueQuorum(voters, faults);
      if (quorum === undefined) return 'not due';
      const harness = new HandOverHarness(new Rng(seed).split('cluster'), { size: voters });
      const nodes = [harness.leader, ...harness.followers];
      if (hasLearner) nodes.push(addLearner(harness, `m${voters + 1}`));
      note(`${harness.leader.name} leads in term ${harness.term}`);
      for (const fault of faults) note(begin(harness, nodes, fault));
      const asked = quorum.map((member) => nodes[member]!);
      const longestElectionMs = timeElections(harness);
      let problem = '';
      for (let period = 0; period < PERIODS; period++) {
        const { term } = harness;
        const unserved = unservedCalls(harness, asked, PERIOD_MS);
        if (quorum.includes(0) && longestElectionMs() > LEADERLESS_MS_MAX) {
          throw new Error(
            `I17 progress: the first leader could go on, but no member led for ${longestElectionMs()} ms`,
          );
        }
        // A new leader may be out of reach for a part of the quorum.
        const isServed = asked.some(({ name }) => !unserved.some((text) => text.startsWith(`${name} `)));
        // The first period may have been served before the faults took effect.
        if (isServed && harness.term === term && period > 0) return 'shown';
        problem = [`the term went from ${term} to ${harness.term}`, ...unserved].join(', ');
      }
      throw new Error(`I17 progress: in the last ${PERIOD_MS} ms, ${problem}`);
    },
  };
}

export const lasting = stepsLayer('a cluster that could serve does not', drawLastingFaults);
