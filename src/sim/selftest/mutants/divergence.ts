/** Bugs that let a diverged state out of its member, or lose the quorum for its repair. */
import type { Mutant } from './mutant.js';
import { focus } from './mutant.js';

const QUARANTINE = 'store/server/maintenance/quarantine.js';

const settings = focus([], { divergence: true, members: 1, loadMs: 1 });

export const DIVERGENCE_MUTANTS: readonly Mutant[] = [
  {
    name: 'diverged-member-clears-itself',
    breaks: 'a diverged member that is forced into a new cluster serves its wrong data as healthy',
    settings,
    edits: [{ file: QUARANTINE, from: 'return this.#raiseAlarm();', to: 'return this.#agreed();' }],
  },
  {
    name: 'diverged-member-drops-its-vote',
    breaks: 'the rebuild of a diverged member stops the cluster while another member is down',
    settings,
    edits: [{ file: 'store/server/start/decide.js', from: 'othersHaveQuorum(heard)', to: '!log.isAlone' }],
  },
  {
    name: 'diverged-leader-decides-on-leases',
    breaks: 'a diverged member that leads for a moment tells a client that a living lease has expired',
    settings,
    edits: [
      { file: 'store/server/requests/peer-questions.js', from: "rejection !== 'serves'", to: 'false' },
      { file: 'store/server/requests/lease-expiry.js', from: '&& !this.#parts.isQuarantined()', to: '' },
    ],
  },
  {
    name: 'diverged-snapshot-stays-the-newest',
    breaks: 'the newest state of the backup rests on a snapshot that a diverged member has written',
    settings,
    edits: [
      {
        file: 'store/server/backup/write/snapshot-upload.js',
        from: 'yield* divergence.isDisputed(pin.index)',
        to: 'false',
      },
      { file: 'store/server/backup/plan/decide.js', from: '|| isNewestInDoubt(facts, history, folder)', to: '' },
    ],
  },
];
