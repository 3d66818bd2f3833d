/** Commands that a simulated container understands: `sleep`, `echo`, `true`, `false`, `exit`, alone or in `sh -c`. */

import { parseDurationMs } from '../../../base/go/duration.js';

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
        if (Number.isFinite(step.ms)) actor.after(step.ms, () => playSteps(steps, actor, at));
        return;
      case 'exit':
        return actor.exit(step.code);
      case 'again':
        at = 0;
    }
  }
}

/** @returns null if the command is not understood */
export function stepsOf(words: readonly string[]): readonly SimStep[] | null {
  if (words.length === 0) return null;
  const [program = '', flag = '', script] = words;
  if (!SHELLS.has(program)) return stepOf(words);
  if (!/^-\w*c$/.test(flag) || script === undefined) return null;
  const loop = /^\s*while\s+(?:true|:|\[ 1 \])[\s;]*do\s([\s\S]*)done[\s;]*$/.exec(script);
  const steps: SimStep[] = [];
  for (const part of (loop?.[1] ?? script).split(/&&|;|\n/)) {
    const line = part.trim();
    if (line === '' || line.startsWith('#')) continue;
    const step = stepOf(split(line));
    if (step === null) return null;
    steps.push(...step);
    // Nothing runs after `exit`, nor after a command that fails before &&.
    if (step.some((one) => one.kind === 'exit')) break;
  }
  if (loop === null) return steps;
  if (!steps.some((step) => step.kind === 'sleep' && step.ms >= SLEEP_MS_MIN))
    steps.push({ kind: 'sleep', ms: LOOP_PAUSE_MS });
  return [...steps, { kind: 'again' }];
}

function stepOf(words: readonly string[]): SimStep[] | null {
  const [command = '', ...args] = words;
  switch (command.replace(/^\/(usr\/)?bin\//, '')) {
    case 'sleep':
      if (args[0] === 'infinity' || args[0] === 'inf') return [{ kind: 'sleep', ms: Number.POSITIVE_INFINITY }];
      return [{ kind: 'sleep', ms: args.reduce((sum, one) => sum + durationMs(one), 0) }];
    case 'echo': {
      if (args.some((one) => /[>|<]/.test(one))) return null;
      return [{ kind: 'say', text: args.filter((one, i) => i > 0 || one !== '-n').join(' ') }];
    }
    case 'true':
    case ':':
      return [];
    case 'false':
      return [{ kind: 'exit', code: 1 }];
    case 'exit':
      return [{ kind: 'exit', code: Number(args[0] ?? 0) & 255 }];
    default:
      return null;
  }
}

function split(line: string): string[] {
  return [...line.matchAll(/(?:[^\s'"]+|'[^']*'|"[^"]*")+/g)].map(([word]) =>
    word.replace(/'([^']*)'|"([^"]*)"/g, (_, single, double) => single ?? double),
  );
}

/** Parses `500ms`, `2s`, `1m30s`, or a number of seconds. Invalid text counts as 0. */
export function durationMs(text: string): number {
  if (/^\d+(\.\d+)?$/.test(text)) return Number(text) * 1000;
  const ms = parseDurationMs(text);
  return typeof ms === 'string' ? 0 : Math.max(ms, 0);
}
