import type { DataDirState } from '../scenarios/data-dir/scenario.js';
import { drawnState } from '../scenarios/data-dir/scenario.js';
import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const DECIDE = 'store/server/start/decide.js';
const DECIDE_REJOIN = 'store/server/start/decide-rejoin.js';
const IDENTITY = 'store/server/start/identity.js';
const SURVEY = 'store/server/start/survey.js';
const LOST_VOLUME = focus(['lost-volume'], { faultEveryMs: 1500 });

/** Returns the options of a mutant that shows in one state of the data directory scenario. */
export function shownBy(state: DataDirState): Pick<Mutant, 'settings' | 'needs'> {
  return { settings: focus([], { members: 1, loadMs: 500 }), needs: ({ seed }) => drawnState(seed) === state };
}

export const START_MUTANTS: readonly Mutant[] = [
  {
    name: 'start-ignores-etcd',
    breaks: 'Keel serves its old store although etcd has served in the directory since',
    ...shownBy('used by etcd'),
    edits: [{ file: DECIDE, from: "files.etcd === 'used' &&", to: 'false &&' }],
  },
  {
    name: 'start-writes-no-marker',
    breaks: 'a directory has no member/snap, so etcd starts on it, and start scripts delete it',
    ...shownBy('half created'),
    edits: [{ file: 'store/server/start/run.js', from: 'readMarker(disk, dataDir) === null', to: 'false' }],
  },
  {
    name: 'restore-writes-no-marker',
    breaks: 'etcd serves an empty store from a directory that Keel has restored',
    ...shownBy('half restored'),
    edits: [{ file: 'store/server/start/restore.js', from: "writeMarker(disk, snap, 'own');", to: '' }],
  },
  {
    name: 'start-refuses-lone-member',
    breaks: 'a cluster of one does not start under another name and address',
    ...shownBy('alone in a pod with a new name'),
    edits: [{ file: DECIDE, from: 'log.isAlone || log.name === flags.name ? null :', to: '' }],
  },
  {
    name: 'start-forces-again',
    breaks: '--force-new-cluster that is left on splits the cluster when all members restart',
    ...shownBy('lost by most members'),
    edits: [{ file: 'store/server/start/run.js', from: 'hasFlag ? name : null', to: 'null' }],
  },
  {
    name: 'founding-repeats-cluster-id',
    breaks:
      'a cluster that was founded before the volumes were mounted has the IDs of the real one, and their histories mix',
    ...shownBy('mounted late'),
    edits: [{ file: IDENTITY, from: '...founders.map(', to: '...[].map(' }],
  },
  {
    name: 'rejoin-founds-alone',
    breaks: 'an empty member that reaches nobody founds a cluster',
    ...shownBy('lost by most members'),
    edits: [{ file: DECIDE_REJOIN, from: 'response?.rejoin?.volume ?? null', to: "response?.rejoin?.volume ?? '0'" }],
  },
  {
    name: 'rejoin-ignores-dialers',
    breaks: 'the first member of a grown cluster founds a second one, because the cluster that dials it has another ID',
    ...shownBy('lost and found again'),
    edits: [{ file: SURVEY, from: 'clusterId === 0n', to: 'clusterId !== foundingOf(this.#flags).clusterId' }],
  },
  {
    name: 'rejoin-reuses-learner',
    breaks: 'an empty member takes the id of the learner that it left behind',
    settings: LOST_VOLUME,
    edits: [{ file: SURVEY, from: 'this.#nonce = env.rng.u32();', to: 'this.#nonce = env.rng.below(2);' }],
  },
  {
    name: 'rejoin-forgets-promotion',
    breaks: 'a member that has rejoined stays a learner',
    settings: LOST_VOLUME,
    edits: [{ file: 'store/server/reconcile/decide.js', from: '|| awaitsPromotion(member)', to: '' }],
  },
  {
    name: 'rejoin-bootstraps-after-crash',
    breaks: 'a member that crashes right after it has got its new id does not start again',
    settings: LOST_VOLUME,
    edits: [{ file: DECIDE, from: 'if (!flags.autoRejoin)', to: '' }],
  },
];
