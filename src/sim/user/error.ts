import type { Schedule } from './api.js';

/** A run has failed. Its `cause` is the error of your code. */
export class SimulationError extends Error {
  override readonly name = 'SimulationError';
  /** Replays the run, as the option `replay` or in `simulate`. */
  readonly schedule: Schedule;
  /** The path of an HTML file that draws the run, or null if the failure did not replay. */
  readonly picture: string | null;

  constructor(message: string, details: { cause: unknown; schedule: Schedule; picture: string | null }) {
    super(message, { cause: details.cause });
    this.schedule = details.schedule;
    this.picture = details.picture;
  }
}
