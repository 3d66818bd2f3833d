// @ts-check
/** Tells a test that ran out of time, which a busy machine can cause, from a test that saw a wrong result. */

/** These are the texts of vitest, of the waits in test/support, and of gRPC's clients. */
const TIMEOUT = /timed out|did not succeed in time|waited .*in vain|deadline.?exceeded/i;

/**
 * A report of a wrong result may quote a log or a history with calls that timed out. So only the first line counts,
 * and the line with which a program has exited.
 * @param {{ message?: string, cause?: unknown }} error
 * @returns {boolean}
 */
export function isTimeout({ message = '', cause }) {
  const lines = message.split('\n').filter((line, i) => i === 0 || line.startsWith('Error: '));
  if (lines.some((line) => TIMEOUT.test(line))) return true;
  return typeof cause === 'object' && cause !== null && isTimeout(cause);
}
