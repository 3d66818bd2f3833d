import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { strykerModule } from './stryker.mjs';

/**
 * Draws from all mutants that Stryker makes of these files. Each mutant's lot is a hash of the seed and of the mutant itself,
 * so a change of one file leaves most of a seed's sample as it was.
 */
export async function drawSample(files, size, seed) {
  const { Instrumenter } = await strykerModule('instrumenter');
  const silent = { debug() {}, info() {}, warn() {}, isDebugEnabled: () => false };
  const sources = files.map((name) => ({ name, content: readFileSync(name, 'utf8'), mutate: true }));
  const options = { plugins: null, excludedMutations: [], ignorers: [] };
  const { mutants } = await new Instrumenter(silent).instrument(sources, options);
  const lotOf = (mutant) =>
    createHash('sha256')
      .update(`${seed} ${mutant.fileName} ${changeOf(mutant)}`)
      .digest('hex');
  return mutants
    .map((mutant) => ({ ...mutant, lot: lotOf(mutant) }))
    .sort((a, b) => (a.lot < b.lot ? -1 : 1))
    .slice(0, size);
}

/** Tells a mutant from the others of its file. */
export function changeOf({ location: { start, end }, replacement }) {
  return `${start.line}:${start.column}-${end.line}:${end.column} ${replacement}`;
}

/** Returns the place of a mutant as Stryker's option `mutate` takes it, with lines that count from 1. */
export function rangeOf({ fileName, location: { start, end } }) {
  return `${fileName}:${start.line + 1}:${start.column}-${end.line + 1}:${end.column}`;
}
