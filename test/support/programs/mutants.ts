import { importMutated } from '../../../src/sim/selftest/mutants/build-copy.js';

/**
 * Imports a module of the build with a known bug put back.
 * @param file path below dist/, of the module that `M` describes
 */
export async function mutated<M>(name: string, file: string): Promise<M> {
  return (await importMutated([name], file)) as M;
}
