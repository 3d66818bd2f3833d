/** What the programs of the corpus share. They use only the client that a process is given, so that they run on earlier releases too. */
import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { KeelClient } from '../../../../src/client/index.js';
import type { Simulation } from '../../../../src/sim/index.js';
import { findProgram } from '../../../support/programs/binaries.js';

export interface Twins {
  /** Returns how many jobs the run has done. Without faults, that must be JOBS. */
  run(sim: Simulation, isCorrect: boolean): Promise<number>;
  close?(): unknown;
  /** The test of the broken twin hides its bug, so a search that misses the bug must print this warning. */
  readonly warning?: RegExp;
}

/** Does what a test file does before its search. The directory is empty. */
export type Program = (dir: string) => Twins;

export const REPLICAS = ['a', 'b'];
export const JOBS = REPLICAS.length;

export function library(name: string) {
  const modules = findProgram('service-libraries');
  if (!modules) throw new Error('the libraries of the corpus are missing: npm run tools -- service-libraries');
  return createRequire(join(realpathSync(modules), 'corpus.js'))(name);
}

/** Starts the replicas of a service, and calls the handler of each once. Returns the number of responses with the status 200. */
export async function callReplicas(
  sim: Simulation,
  start: (client: KeelClient) => Promise<() => Promise<{ statusCode: number }>>,
): Promise<number> {
  const call = async (name: string) => {
    const handler = await sim.process(name, async ({ client, expose }) => {
      const handle = await start(client);
      return expose(handle);
    });
    return handler().catch(() => null);
  };
  return (await Promise.all(REPLICAS.map(call))).filter((response) => response?.statusCode === 200).length;
}

export async function untilDone<T>(request: () => Promise<T>): Promise<T> {
  for (; ; await sleep(500)) {
    const [outcome] = await Promise.allSettled([request()]);
    if (outcome.status === 'fulfilled') return outcome.value;
  }
}
