import type { Mutant } from './mutant.js';
import { shownBy } from './start.js';

const DECIDE_REJOIN = 'store/server/start/decide-rejoin.js';
const IDENTITY = 'store/server/start/identity.js';
const FROM_BACKUP = 'store/server/start/from-backup.js';

export const RESTORE_MUTANTS: readonly Mutant[] = [
  {
    name: 'restore-ignores-other-flags',
    breaks: 'the founder alone decides whether the cluster is restored, and to which state',
    ...shownBy('lost, with different restore flags'),
    edits: [{ file: DECIDE_REJOIN, from: 'dissenter !== undefined', to: 'false' }],
  },
  {
    name: 'restore-fails-silently',
    breaks: 'the founder goes on with an empty store if the backup cannot be read',
    ...shownBy('lost, with a bad backup'),
    edits: [{ file: FROM_BACKUP, from: 'throw new ConfigError(', to: 'new ConfigError(' }],
  },
  {
    name: 'restore-decides-once',
    breaks: 'the founder installs the backup although the old cluster has come back during the download',
    ...shownBy('found during a restore'),
    edits: [
      {
        file: 'store/server/start/run.js',
        from: 'yield* downloadBackup(this.#env, this.#config, views);',
        to: 'yield* downloadBackup(this.#env, this.#config, views); this.#endSurvey(); yield* this.#act(decide({ ...facts, hasDownload: true }, this.#config), facts);',
      },
    ],
  },
  {
    name: 'restore-repeats-cluster-id',
    breaks: 'the volumes of two restores make a quorum together',
    ...shownBy('found after a restore'),
    edits: [{ file: IDENTITY, from: 'clusterIdOf([foundedClusterId(memberIds, founders)])', to: '1n' }],
  },
  {
    name: 'restore-keeps-old-members',
    breaks: 'the restored cluster has the members of the lost one, and takes its own for removed',
    ...shownBy('lost, with different restore flags'),
    edits: [{ file: FROM_BACKUP, from: 'of CLUSTER_BUCKETS', to: 'of []' }],
  },
  {
    name: 'restore-repeats-revisions',
    breaks: 'a second restore repeats the revisions of the first, so watchers miss it',
    ...shownBy('lost, with a backup'),
    edits: [{ file: FROM_BACKUP, from: '...catalogs.map(', to: '...[catalog].map(' }],
  },
  {
    name: 'restore-guesses-history',
    breaks: 'a backup with several histories gives the state of the oldest',
    ...shownBy('lost, with a backup'),
    edits: [{ file: FROM_BACKUP, from: '&& another === undefined', to: '' }],
  },
];
