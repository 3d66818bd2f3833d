import { rmSync } from 'node:fs';
import { Rng } from '../../../src/base/util/rng.js';
import { runKeelutl } from '../../support/programs/utl.js';
import { Members } from '../../support/servers/members.js';
import { drawDamage } from './damage.js';
import { judge } from './judge.js';
import { readSaved } from './saved.js';
import type { Store } from './store.js';
import { buildStore } from './store.js';

/** Consecutive seeds share a store, because it takes much longer to write a store than to rescue it. */
const SEEDS_PER_STORE = 25;

export interface Rescues {
  readonly failures: string[];
  /** How often each kind of verdict was given. */
  readonly outcomes: Map<string, number>;
}

/** Runs the rescues of `runs` consecutive seeds. */
export async function runRescues(first: number, runs: number): Promise<Rescues> {
  const rescues: Rescues = { failures: [], outcomes: new Map() };
  const members = new Members();
  let store: Store | undefined;
  try {
    for (let seed = first; seed < first + runs; seed++) {
      if (store === undefined || seed % SEEDS_PER_STORE === 0) {
        await members.dispose();
        store = await buildStore(members, Math.floor(seed / SEEDS_PER_STORE));
      }
      await rescue(store, members.path('rescued.db'), seed, rescues);
    }
  } finally {
    await members.dispose();
  }
  return rescues;
}

async function rescue(store: Store, file: string, seed: number, { failures, outcomes }: Rescues): Promise<void> {
  const damage = drawDamage(new Rng(seed), store.folders);
  const result = await runKeelutl(['snapshot', 'save', file, '--data-dir', store.folders[0]!, '--skip-damaged']);
  damage.undo();
  const { outcome, faults } = judge(store, damage.file, result, result.code === 0 ? readSaved(file) : null);
  rmSync(file, { force: true });
  outcomes.set(outcome, (outcomes.get(outcome) ?? 0) + 1);
  if (faults.length === 0) return;
  const lines = [
    `seed ${seed}: in a store that was ${store.ending}, ${damage.file} ${damage.what}`,
    ...faults.slice(0, 5),
    `The command printed: ${(result.code === 0 ? result.out : result.err).slice(-600).trim()}`,
    `Repeat it with: npm run suite -- rescues --seed ${seed} --runs 1`,
  ];
  failures.push(lines.join('\n  '));
}
