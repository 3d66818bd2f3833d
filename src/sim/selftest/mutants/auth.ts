import type { Mutant } from './mutant.js';
import { focus, keepsShortLog } from './mutant.js';

export const AUTH_MUTANTS: readonly Mutant[] = [
  {
    name: 'auth-revision-not-loaded',
    breaks: 'a restarted member counts auth revisions from 1 again',
    settings: focus(['crash'], { others: { auth: 1 } }),
    edits: [
      { file: 'store/auth/auth-tables.js', from: 'if (key.equals(REVISION) && value.length === 8)', to: 'if (false)' },
    ],
  },
  {
    name: 'auth-not-loaded-from-snapshot',
    breaks: 'users and roles are not loaded from a snapshot',
    settings: focus(['crash', 'swamp'], { others: { auth: 8 } }),
    needs: keepsShortLog,
    edits: [
      {
        file: 'store/server/state/load.js',
        from: 'loadTables(state.backend, state)',
        to: 'loadTables(state.backend, { ...state, auth: { load() {} } })',
      },
    ],
  },
];
