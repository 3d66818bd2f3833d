/** A reason why the trial cannot begin or go on. Its message is for the user, and names the way out. */
export class TrialError extends Error {
  override readonly name = 'TrialError';
}
