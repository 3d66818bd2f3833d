import { drawnState } from '../checks/data-dir-drill.js';
import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const EMPTY_MEMBER = 'store/server/start/rejoin.js';
const settings = focus(['lost-volume'], { faultEveryMs: 1500 });

export const REJOIN_MUTANTS: readonly Mutant[] = [
  {
    name: 'rejoin-founds-alone',
    breaks: 'an empty member that reaches nobody starts under its old id',
    settings: focus([], { loadMs: 1000 }),
    needs: ({ seed }) => drawnState(seed) === 'lost by most members',
    edits: [
      { file: EMPTY_MEMBER, from: 'answer?.rejoin?.isFresh === true;', to: 'answer?.rejoin?.isFresh !== false;' },
    ],
  },
  {
    name: 'rejoin-ignores-dialers',
    breaks: 'the first member of a grown cluster founds a second one',
    settings: focus([], { loadMs: 1000 }),
    needs: ({ seed }) => drawnState(seed) === 'lost and found again',
    edits: [{ file: EMPTY_MEMBER, from: 'this.#founding.ids.includes(from)', to: 'true' }],
  },
  {
    name: 'rejoin-reuses-learner',
    breaks: 'an empty member takes the id of the learner that it left behind',
    settings,
    edits: [{ file: EMPTY_MEMBER, from: 'this.#nonce = env.rng.u32();', to: 'this.#nonce = env.rng.below(2);' }],
  },
  {
    name: 'rejoin-forgets-promotion',
    breaks: 'a member that has rejoined stays a learner',
    settings,
    edits: [{ file: 'store/server/maintenance/auto-promoter.js', from: '|| awaitsPromotion(member)', to: '' }],
  },
  {
    name: 'rejoin-bootstraps-after-crash',
    breaks: 'a member that crashes right after it has got its new id does not start again',
    settings,
    edits: [{ file: 'store/server/start/open.js', from: 'if (!hasJoined)', to: '' }],
  },
];
