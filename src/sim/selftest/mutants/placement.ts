/** Mutants of the rules in store/server/replication/placement/DESIGN.md. */
import type { LeaderSituation } from '../scenarios/hand-over/scenario.js';
import { drawnLeaderSituation } from '../scenarios/hand-over/scenario.js';
import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const FOLDER = 'store/server/replication/placement';

function shownBy(situation: LeaderSituation): Pick<Mutant, 'settings' | 'needs'> {
  return {
    settings: focus([], { members: 1, loadMs: 1 }),
    needs: ({ seed }) => drawnLeaderSituation(seed) === situation,
  };
}

export const PLACEMENT_MUTANTS: readonly Mutant[] = [
  {
    name: 'placement-stays-when-slow',
    breaks: 'a leader on a bad machine keeps slowing the cluster',
    ...shownBy('a degraded leader hands over once, to a sound member'),
    edits: [
      { file: `${FOLDER}/decide.js`, from: 'isClearlySlower(leaderCost.lowMs, successorCost.highMs)', to: 'false' },
    ],
  },
  {
    name: 'placement-ignores-reach',
    breaks: 'a follower that cannot reach the leader fails its calls for ever',
    ...shownBy('a leader that cannot reach a follower hands over to a member that reaches both'),
    edits: [{ file: `${FOLDER}/decide.js`, from: 'gained.length > lost.length', to: 'false' }],
  },
  {
    name: 'placement-without-factor',
    breaks: 'leadership moves for a small gain',
    ...shownBy('a leader that is only a little slower stays'),
    edits: [{ file: `${FOLDER}/decide.js`, from: 'FACTOR * fastMs', to: '0' }],
  },
  {
    name: 'placement-after-one-survey',
    breaks: 'a hiccup moves leadership',
    ...shownBy('a hiccup moves nothing'),
    edits: [{ file: `${FOLDER}/placement.js`, from: '>= EVIDENCE_NEEDED', to: '>= 1' }],
  },
  {
    name: 'placement-blames-load',
    breaks: 'a leader hands over because it is busy',
    ...shownBy('a busy leader stays'),
    edits: [{ file: `${FOLDER}/probe.js`, from: 'BUSY_FACTOR * busyMs', to: '0' }],
  },
  {
    name: 'placement-ignores-harm',
    breaks: "a hand-over for one member's clients slows those of most others",
    ...shownBy('one broken line does not send the leader abroad'),
    edits: [{ file: `${FOLDER}/decide.js`, from: '|| harmsMost(leader, successor, voters)', to: '' }],
  },
  {
    name: 'placement-blames-own-queue',
    breaks: 'leadership goes round among equal members with thin uplinks',
    ...shownBy('a leader that fills a thin uplink stays'),
    edits: [{ file: `${FOLDER}/probe.js`, from: 'ownQueueMs(parts)', to: '0' }],
  },
  {
    name: 'placement-overrules-operator',
    breaks: 'a leader that move-leader has chosen hands over',
    ...shownBy('a leader that the operator has chosen stays'),
    edits: [{ file: `${FOLDER}/transfers.js`, from: 'this.#chosenTerm === raft.term', to: 'false' }],
  },
  {
    name: 'placement-cooldown-never-grows',
    breaks: 'a wandering fault moves leadership for ever',
    ...shownBy('a fault that follows the leader moves it ever more rarely, and an abandoned lease expires'),
    edits: [{ file: `${FOLDER}/hand-over-cooldown.js`, from: '2 * this.#lengthMs', to: 'this.#lengthMs' }],
  },
  {
    name: 'placement-unannounced',
    breaks: 'calls that require a leader fail during a hand-over',
    ...shownBy('a degraded leader hands over once, to a sound member'),
    edits: [{ file: `${FOLDER}/transfers.js`, from: 'yield* this.#announce(cooldownMs);', to: '' }],
  },
];
