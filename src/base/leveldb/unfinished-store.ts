import { readdirSync, readFileSync, statSync, unlinkSync } from 'node:fs';

/** Names of LevelDB's files that never hold a row. */
const WITHOUT_ROWS = /^(CURRENT|LOCK|LOG|LOG\.old|MANIFEST-\d+|\d+\.dbtmp)$/;

/**
 * Lets LevelDB begin again with a store whose creation was interrupted. LevelDB does not sync its first MANIFEST, so after a
 * power cut it would call such a store damaged. A store that has any file with rows is left as it is.
 */
export function forgetUnfinishedStore(dir: string): void {
  const names = readdirSync(dir);
  const hasNoRows = (name: string): boolean => WITHOUT_ROWS.test(name) || statSync(`${dir}/${name}`).size === 0;
  if (!names.includes('CURRENT') || !names.every(hasNoRows)) return;
  // LevelDB replaces the first MANIFEST before its first open ends.
  if (readFileSync(`${dir}/CURRENT`, 'latin1') === 'MANIFEST-000001\n') unlinkSync(`${dir}/CURRENT`);
}
