/** Runs the command of a probe or a hook in a simulated container. A command that is not understood succeeds. */
import type { Container } from '../../api/api-types.js';
import type { KubeClock } from '../../kit/index.js';
import { variablesOf } from '../spec/environment.js';
import { playSteps, stepsOf } from './sim-command.js';

/**
 * @param timeoutMs absent for no limit
 * @returns why the command failed, or '' if it succeeded
 */
export function runHandler(
  clock: KubeClock,
  container: Container,
  command: readonly string[],
  timeoutMs?: number,
): Promise<string> {
  const steps = stepsOf(command, { variables: variablesOf(container), unknownMs: 0 }) ?? [];
  const text = command.join(' ');
  return new Promise((resolve) => {
    const output: string[] = [];
    const timers: { step?: unknown; limit?: unknown } = {};
    const end = (failure: string): void => {
      for (const timer of Object.values(timers)) clock.clearTimeout(timer);
      resolve(failure);
    };
    if (timeoutMs !== undefined) {
      timers.limit = clock.setTimeout(() => end(`command ${JSON.stringify(text)} timed out`), timeoutMs);
    }
    playSteps(steps, {
      // A loop would add lines for as long as it runs.
      say: (line) => void (output.length < steps.length && output.push(line)),
      after: (ms, act) => void (timers.step = clock.setTimeout(act, ms)),
      exit: (code) => end(code === 0 ? '' : `command '${text}' exited with ${code}: ${output.join('\n')}`),
    });
  });
}
