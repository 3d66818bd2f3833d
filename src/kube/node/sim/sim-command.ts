/** Commands that a simulated container understands: `sleep`, `echo`, `true`, `false`, `exit`, alone or in `sh -c`. */

import { parseDurationMs } from '../../../base/go/duration.js';
import { TIMEOUT_MS_MAX } from '../../../base/util/time/timeout.js';
import type { ScriptCommand } from './sim-script.js';
import { commandsOf } from './sim-script.js';

export type SimStep =
  | { readonly kind: 'say'; readonly text: string }
  | { readonly kind: 'sleep'; readonly ms: number }
  | { readonly kind: 'exit'; readonly code: number }
  /** Starts over at the first step. */
  | { readonly kind: 'again' };

const SHELLS = new Set(['sh', 'bash', 'ash', '/bin/sh', '/bin/bash', '/bin/ash']);
/** Pause in a loop that has none, which would never yield. */
const LOOP_PAUSE_MS = 1000;
/** Least sleep that counts as such a pause. */
const SLEEP_MS_MIN = 10;
const UNIT_MS: Readonly<Record<string, number>> = { '': 1000, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
/** A longer value of a variable is neither a time nor an exit status. */
const VALUE_CHARS_MAX = 32;

/** What a command's words do not say. */
export interface Surroundings {
  /** The container's variables whose values are known. */
  readonly variables: ReadonlyMap<string, string>;
  /** Time taken by a `sleep` or an `exit` whose operand is not understood. */
  readonly unknownMs: number;
}

const BARE: Surroundings = { variables: new Map(), unknownMs: 0 };

/** What one command does. */
interface Effect {
  readonly steps: readonly SimStep[];
  readonly status: number;
}

/** Effects of a simulated program. */
export interface SimActor {
  say(text: string): void;
  after(ms: number, act: () => void): void;
  exit(code: number): void;
}

export function playSteps(steps: readonly SimStep[], actor: SimActor, from = 0): void {
  for (let at = from; ; ) {
    const step = steps[at++];
    switch (step?.kind) {
      case undefined:
        return actor.exit(0);
      case 'say':
        actor.say(step.text);
        break;
      case 'sleep':
        // No timer waits longer, and 24 days are as good as forever.
        if (step.ms <= TIMEOUT_MS_MAX) actor.after(step.ms, () => playSteps(steps, actor, at));
        return;
      case 'exit':
        return actor.exit(step.code);
      case 'again':
        at = 0;
    }
  }
}

/** @returns null if the command has another program, which might keep the container running */
export function stepsOf(words: readonly string[], surroundings = BARE): readonly SimStep[] | null {
  const [program = '', flags = '', script] = words;
  if (!SHELLS.has(program)) return stepsOfScript([{ after: ';', words }], surroundings);
  if (!/^-\w*c$/.test(flags) || script === undefined) return null;
  const loop = /^\s*while\s+(?:true|:|\[ 1 \])[\s;]*do\s([\s\S]*)done[\s;]*$/.exec(script);
  const commands = commandsOf(loop?.[1] ?? script);
  if (commands === null) return null;
  const exitsOnError = flags.includes('e');
  if (loop === null) return stepsOfScript(commands, surroundings, { exitsOnError });
  return stepsOfScript(commands, { ...surroundings, unknownMs: LOOP_PAUSE_MS }, { exitsOnError, isLoop: true });
}

function stepsOfScript(
  commands: readonly ScriptCommand[],
  surroundings: Surroundings,
  { isLoop = false, exitsOnError = false } = {},
): SimStep[] | null {
  const steps: SimStep[] = [];
  let status = 0;
  for (const [i, { after, words }] of commands.entries()) {
    const isSkipped = (after === '&&' && status !== 0) || (after === '||' && status === 0);
    if (isSkipped) continue;
    const effect = effectOf(words, surroundings, status);
    if (effect === null) return null;
    steps.push(...effect.steps);
    status = effect.status;
    if (steps.at(-1)?.kind === 'exit') return steps;
    const isStatusTested = (commands[i + 1]?.after ?? ';') !== ';';
    if (exitsOnError && status !== 0 && !isStatusTested) return [...steps, { kind: 'exit', code: status }];
  }
  if (!isLoop) return status === 0 ? steps : [...steps, { kind: 'exit', code: status }];
  if (!steps.some((step) => step.kind === 'sleep' && step.ms >= SLEEP_MS_MIN))
    steps.push({ kind: 'sleep', ms: LOOP_PAUSE_MS });
  return [...steps, { kind: 'again' }];
}

/** @param status that of the command before */
function effectOf(words: readonly string[], { variables, unknownMs }: Surroundings, status: number): Effect | null {
  const [command = '', ...args] = words;
  switch (command.replace(/^\/(usr\/)?bin\//, '')) {
    case 'sleep': {
      const times = operandsOf(args, variables).map(durationMs);
      const isUnderstood = times.length > 0 && times.every((ms) => ms !== undefined);
      const ms = isUnderstood ? times.reduce((sum, one) => sum + one) : unknownMs;
      return { steps: [{ kind: 'sleep', ms }], status: 0 };
    }
    case 'echo': {
      if (args.some((one) => /[>|<]/.test(one))) return null;
      const text = args.filter((one, i) => i > 0 || one !== '-n').join(' ');
      return { steps: [{ kind: 'say', text }], status: 0 };
    }
    case 'true':
    case ':':
      return { steps: [], status: 0 };
    case 'false':
      return { steps: [], status: 1 };
    case 'exit': {
      const [operand = '$?'] = operandsOf(args, variables);
      const code = operand === '$?' ? status : Number(operand);
      const exit = { kind: 'exit', code: code & 255 } as const;
      return { steps: Number.isNaN(code) ? [{ kind: 'sleep', ms: unknownMs }, exit] : [exit], status: exit.code };
    }
    default:
      return null;
  }
}

/** Drops redirections, and puts in the values for `$NAME`, `${NAME}` and Kubernetes' `$(NAME)`. */
function operandsOf(args: readonly string[], variables: Surroundings['variables']): string[] {
  const redirection = args.findIndex((word) => /^\d?>/.test(word));
  return args.slice(0, redirection < 0 ? undefined : redirection).map((word) =>
    word.replace(/\$(?:(\w+)|\{(\w+)\}|\((\w+)\))/g, (reference, bare, braced, bracketed) => {
      const value = variables.get(bare ?? braced ?? bracketed);
      return value !== undefined && value.length <= VALUE_CHARS_MAX ? value : reference;
    }),
  );
}

/** Parses a time as `sleep` or Go writes it: `90`, `365d`, `infinity`, `500ms`, `1m30s`. @returns undefined for other text */
export function durationMs(text: string): number | undefined {
  if (/^inf(inity)?$/i.test(text)) return Number.POSITIVE_INFINITY;
  const [, number, unit = ''] = /^((?:\d+(?:\.\d*)?|\.\d+)(?:e\d+)?)([smhd]?)$/.exec(text) ?? [];
  if (number !== undefined) return Number(number) * UNIT_MS[unit]!;
  const ms = parseDurationMs(text);
  return typeof ms === 'string' ? undefined : Math.max(ms, 0);
}
