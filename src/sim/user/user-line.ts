import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const KEEL = fileURLToPath(new URL('../..', import.meta.url));
const ENGINE = fileURLToPath(new URL('../env/engine.', import.meta.url));
const FRAMES_MAX = 60;
const LINES_SHOWN_MAX = 3;

/** Returns `file:line` for each frame of the running code, innermost first. */
export function stackLines(): string[] {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = FRAMES_MAX;
  const { stack = '' } = new Error();
  Error.stackTraceLimit = stackTraceLimit;
  const frames = [...stack.matchAll(/^ +at (?:async )?(?:.*? \()?(.+):(\d+):\d+\)?$/gm)];
  const lines = frames.map(([, file, line]) => `${file!.startsWith('file:') ? fileURLToPath(file!) : file}:${line}`);
  // The frames below the engine are those of the test that awaits the search.
  const engine = lines.findIndex((line) => line.startsWith(ENGINE));
  return engine < 0 ? lines : lines.slice(0, engine);
}

export function isKeel(line: string): boolean {
  return line.startsWith(KEEL) || /node_modules[\\/]keel-client[\\/]/.test(line);
}

/**
 * Returns the line of the user's code that is running, or else of a library. It is undefined if only Keel and Node run.
 * The line is often in a helper such as `sleep`, so its callers follow.
 */
export function userLine(lines = stackLines()): string | undefined {
  const foreign = lines.filter((line) => !isKeel(line) && !line.startsWith('node:'));
  const own = foreign.filter((line) => !line.includes('node_modules'));
  const shown = [...new Set(own.length > 0 ? own : foreign)].slice(0, LINES_SHOWN_MAX);
  return shown.map((line) => relative('.', line)).join(' from ') || undefined;
}
