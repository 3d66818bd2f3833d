/**
 * A plug-in that keeps Stryker to a sample. Stryker can only be told ranges of code, and the range of a block also holds
 * all the mutants inside it. This checker rejects those as if they did not compile, so that they are never run.
 */
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { changeOf } from './sample.mjs';

function sampleChecker({ sampleFile }) {
  const nameOf = (mutant) => `${resolve(mutant.fileName)} ${changeOf(mutant)}`;
  const drawn = new Set(JSON.parse(readFileSync(sampleFile, 'utf8')).map(nameOf));
  const verdict = (mutant) =>
    drawn.has(nameOf(mutant)) ? { status: 'passed' } : { status: 'compileError', reason: '' };
  return {
    init: async () => {},
    check: async (mutants) => Object.fromEntries(mutants.map((mutant) => [mutant.id, verdict(mutant)])),
  };
}
sampleChecker.inject = ['options'];

export const strykerPlugins = [{ kind: 'Checker', name: 'sample', factory: sampleChecker }];
