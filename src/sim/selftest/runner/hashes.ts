import { drawOptions } from '../run/draw-options.js';
import { runSeed } from './seed.js';

/**
 * Prints a line for each seed: its number, the hash over time and order of all events, and their number. The lines are
 * equal on any machine and version of Node.
 * @returns the number of failed seeds
 */
export function printHashes(seeds: number, from: number, print: (line: string) => void): number {
  let failures = 0;
  for (let seed = from; seed < from + seeds; seed++) {
    const { result, failure } = runSeed({ options: drawOptions(seed) });
    if (failure !== null) failures++;
    const hash = result?.traceHash.toString(16).padStart(8, '0') ?? '-';
    print(`${seed} ${hash} ${result?.events ?? 0}${failure === null ? '' : ` FAILED: ${failure.rule}`}`);
  }
  return failures;
}
