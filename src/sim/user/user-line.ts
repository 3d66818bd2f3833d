import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';

const KEEL = fileURLToPath(new URL('../..', import.meta.url));
const ENGINE = fileURLToPath(new URL('../env/engine.', import.meta.url));
const FRAMES_MAX = 60;
const LINES_SHOWN_MAX = 3;

/** These modules of Node only pass the program's call on. */
const RELAY = /^node:(internal\/)?(timers|async_hooks|util|dns)/;

/** Capturing a stack is cheap, as long as nobody reads its text. */
export function captureStack(): Error {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = FRAMES_MAX;
  const origin = new Error();
  Error.stackTraceLimit = stackTraceLimit;
  return origin;
}

/** Returns `file:line` for each frame, innermost first. */
export function stackLines({ stack = '' }: { stack?: string } = captureStack()): string[] {
  const frames = [...stack.matchAll(/^ +at (?:async )?(?:.*? \()?(.+):(\d+):\d+\)?$/gm)];
  const lines = frames.map(([, file, line]) => `${file!.startsWith('file:') ? fileURLToPath(file!) : file}:${line}`);
  // The frames below the engine are those of the test that awaits the search.
  const engine = lines.findIndex((line) => line.startsWith(ENGINE));
  return engine < 0 ? lines : lines.slice(0, engine);
}

export function isCalledByNode(): boolean {
  return (
    stackLines()
      .find((line) => !isKeel(line) && !RELAY.test(line))
      ?.startsWith('node:') ?? false
  );
}

export function isCalledByVitest(): boolean {
  return /node_modules[\\/]@?vitest[\\/]/.test(stackLines().find(isForeign) ?? '');
}

/** Whether the program's innermost function is the executor of a promise, or has called `promisify`'s function or `events.once`. */
export function isInNewPromise(): boolean {
  const [inner, outer] = captureStack().stack!.split(/^ +at (?:new Promise |.*node:timers\/promises:).*$/m);
  return outer !== undefined && stackLines({ stack: inner! }).filter(isForeign).length <= 1;
}

/** Whether the user's own code is running, and not only a library. */
export function isInUserCode(): boolean {
  return stackLines().some((line) => isForeign(line) && !line.includes('node_modules'));
}

function isForeign(line: string): boolean {
  return !isKeel(line) && !line.startsWith('node:');
}

function isKeel(line: string): boolean {
  return line.startsWith(KEEL) || /node_modules[\\/]keel-client[\\/]/.test(line);
}

/**
 * Returns the line of the user's code that is running, or else of a library. It is undefined if only Keel and Node run.
 * The line is often in a helper such as `sleep`, so its callers follow.
 */
export function userLine(lines = stackLines()): string | undefined {
  const foreign = lines.filter(isForeign);
  const own = foreign.filter((line) => !line.includes('node_modules'));
  const shown = [...new Set(own.length > 0 ? own : foreign)].slice(0, LINES_SHOWN_MAX);
  return shown.map((line) => relative('.', line)).join(' from ') || undefined;
}
