/** A mistake in the arguments or in the folder. It is thrown before anything is written. */
export class InitError extends Error {
  override readonly name = 'InitError';
}
