import type { Mutant } from './mutant.js';
import { focus, keepsShortLog } from './mutant.js';

export const QUOTA_MUTANTS: readonly Mutant[] = [
  {
    name: 'quota-keeps-keys-of-ended-lease',
    breaks: 'the keys of a lease that has ended still count for their quota',
    settings: focus([], { leaseHolders: 8 }),
    edits: [
      {
        file: 'store/mvcc/write-txn.js',
        from: 'this.#delete(entry); return true;',
        to: 'const { listener } = this; this.listener = null; this.#delete(entry); this.listener = listener; return true;',
      },
    ],
  },
  {
    name: 'quota-not-recounted-after-snapshot',
    breaks: 'a member that installs a snapshot keeps the use that its prefixes had before',
    settings: focus(['late-snapshot'], { faultEveryMs: 1500 }),
    needs: keepsShortLog,
    edits: [{ file: 'store/mvcc/store.js', from: 'this.restores++;', to: '' }],
  },
];
