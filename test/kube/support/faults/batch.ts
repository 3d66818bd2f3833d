/** Plays several drawn runs at once against one server, since a run mostly waits. */
import type { SharedServer } from './run.js';
import { Run } from './run.js';
import { drawScenario } from './scenario.js';
import type { RestartableServer } from './server.js';

export interface Outcome {
  readonly seed: number;
  readonly faults: number;
  readonly terms: number;
  readonly staleSteps: number;
  /** The broken promise with its scenario; absent if the run passed. */
  readonly failure?: string;
}

export function playBatch(server: RestartableServer, seeds: readonly number[]): Promise<Outcome[]> {
  const shared = share(server);
  return Promise.all(seeds.map((seed) => play(shared, seed)));
}

/** A restart hits all runs of a batch and takes long, so only the first run that asks for one gets it. */
function share(server: RestartableServer): SharedServer {
  let restart: Promise<void> | undefined;
  let isRestarting = false;
  return {
    port: server.port,
    client: server.client,
    restart() {
      if (restart !== undefined) return restart;
      isRestarting = true;
      restart = server.restart().finally(() => {
        isRestarting = false;
      });
      return restart;
    },
    isRestarting: () => isRestarting,
    whenUp: async () => restart,
  };
}

async function play(server: SharedServer, seed: number): Promise<Outcome> {
  const scenario = drawScenario(seed);
  const run = new Run(server);
  const failed = await run.play(scenario).then(
    () => ({}),
    (err: Error) => ({ failure: `${err.message}\nscenario: ${JSON.stringify(scenario)}` }),
  );
  return { seed, faults: scenario.steps.length, terms: run.terms, staleSteps: run.staleSteps, ...failed };
}
