import fc from 'fast-check';
import type { Layer } from './layer.js';

export type Note = (text: string) => void;

/** A run that is a list of steps, any of which can be left out. */
export interface SteppedRun<Step> {
  /** The subject of the run, such as "raft alone with 3 members". */
  readonly setting: string;
  readonly steps: readonly Step[];
  /**
   * @param note gets what happens in words, when a failure is described
   * @throws if a check fails
   */
  play(steps: readonly Step[], note?: Note): void;
}

const STORY_LINES_MAX = 24;
const SHRINK_RUNS_MAX = 5000;

export function sample<T>(arbitrary: fc.Arbitrary<T>, seed: number): T {
  return fc.sample(arbitrary, { seed, numRuns: 1, unbiased: true })[0] as T;
}

export function stepsLayer<Step>(verdict: string, draw: (seed: number) => SteppedRun<Step>): Layer {
  return async (seed, { failed, mayShrink, replay }) => {
    const run = draw(seed);
    const error = errorOf(run, run.steps);
    if (error === null) return { counts: { steps: run.steps.length } };
    const command = `replay:\n  ${replay}`;
    failed(`${describeError(error)}\n${command}`);
    const story: string[] = [];
    const smallest = errorOf(run, shrink(run, error, mayShrink), (text) => story.push(text)) ?? error;
    const earlier = story.length - STORY_LINES_MAX;
    if (earlier > 1) story.splice(0, earlier, `(${earlier} earlier events)`);
    const lines = [describeError(smallest), `in ${run.setting}:`, ...story.map((text) => `  ${text}`), command];
    return { verdict, report: lines.join('\n') };
  };
}

function errorOf<Step>(run: SteppedRun<Step>, steps: readonly Step[], note?: Note): Error | null {
  try {
    run.play(steps, note);
    return null;
  } catch (err) {
    return err as Error;
  }
}

/** Adds the top of the stack if Keel has thrown the error, and not a check. */
function describeError({ message, stack = '' }: Error): string {
  const frames = stack.split('\n').filter((line) => line.startsWith('    at '));
  return /\/dist\/(store|base)\//.test(frames[0] ?? '')
    ? [`Keel throws: ${message}`, ...frames.slice(0, 4)].join('\n')
    : message;
}

/** Removes ever shorter sequences of steps, as long as the error begins with the same words. */
function shrink<Step>(run: SteppedRun<Step>, error: Error, mayShrink: () => boolean): readonly Step[] {
  const kindOf = (err: Error | null) => err?.message.split(' ', 2).join();
  let { steps } = run;
  let tried = 0;
  for (let before = Number.POSITIVE_INFINITY; steps.length < before; ) {
    before = steps.length;
    for (let size = before; size >= 1; size >>= 1) {
      for (let end = steps.length; end > 0; end -= size) {
        if (++tried > SHRINK_RUNS_MAX || !mayShrink()) return steps;
        const fewer = [...steps.slice(0, Math.max(0, end - size)), ...steps.slice(end)];
        if (kindOf(errorOf(run, fewer)) === kindOf(error)) steps = fewer;
      }
    }
  }
  return steps;
}
