/**
 * Behaviour of a simulated container: by its pod's annotations, else by its command if that is understood, else by its
 * image's tag, else by default. `sim.keel/<rule>` is for all containers, `sim.keel/<rule>.<container>` for one.
 */
import type { Container, Pod } from '../../api/api-types.js';
import { parseQuantity, quantityMillis, quantityValue } from '../../api/quantity.js';
import type { ContainerRole } from '../runtime/runtime.js';
import { variablesOf } from '../spec/environment.js';
import type { SimStep, Surroundings } from './sim-command.js';
import { durationMs, stepsOf } from './sim-command.js';

export const SIM_PREFIX = 'sim.keel/';

export interface SimRules {
  readonly pullDelayMs: number;
  /** Null if the image can be pulled. */
  readonly pullError: string | null;
  readonly startDelayMs: number;
  /** Run time; null: until it is stopped. */
  readonly runMs: number | null;
  /** Run time after the last of the `failures`; null: until it is stopped. */
  readonly laterRunMs: number | null;
  readonly exitCode: number;
  /** Number of first runs that last `runMs` and exit with exitCode; infinite for all. */
  readonly failures: number;
  readonly readyDelayMs: number;
  readonly ready: boolean;
  /** Time after which the liveness probe fails; null: never. */
  readonly liveMs: number | null;
  /** Time that the container takes to stop when asked; null: it runs until it is killed. */
  readonly stopMs: number | null;
  /** A server or a sidecar exits with 0 at SIGTERM. A task dies of the signal, with its work undone. */
  readonly stopsCleanly: boolean;
  readonly cpuMillis: number;
  readonly memoryBytes: number;
  /** Line that is logged repeatedly. */
  readonly log: string | null;
  readonly logEveryMs: number;
  /** Steps of the command; null if it is not understood. */
  readonly steps: readonly SimStep[] | null;
}

const INIT_RUN_MS = 50;
/** Longer than a container must live to be reported as running, which people wait for. */
const MAIN_RUN_MS = 1500;
const CRASH_RUN_MS = 50;
const LOG_CHARS_MAX = 4096;

/** Steps by container: the rules are asked for at each probe and line of the log, and a script may be long. */
const parsed = new WeakMap<Container, SimRules['steps']>();

export function rulesOf(pod: Pod, container: Container, role: ContainerRole): SimRules {
  const annotations = pod.metadata.annotations ?? {};
  const text = (rule: string): string | undefined =>
    annotations[`${SIM_PREFIX}${rule}.${container.name}`] ?? annotations[`${SIM_PREFIX}${rule}`];
  const ms = (rule: string): number | undefined => {
    const given = text(rule);
    return given === undefined ? undefined : durationMs(given);
  };
  const tag: string = /:([^/:]+)$/.exec(container.image ?? '')?.[1] ?? '';
  const exitCode = text('exit-code') === undefined ? undefined : Number(text('exit-code')) | 0;
  const crashes = text('crash') === 'true' || tag === 'crash';
  const { command = [], args = [] } = container;
  if (!parsed.has(container))
    parsed.set(container, stepsOf([...command, ...args], surroundingsOf(pod, container, role)));
  const steps = parsed.get(container) ?? null;
  const run = ms('run-for') ?? (crashes ? CRASH_RUN_MS : exitCode !== undefined ? CRASH_RUN_MS : undefined);
  const usual = steps !== null ? null : usualRun(pod, container, role);
  return {
    pullDelayMs: ms('pull-delay') ?? 0,
    pullError: text('pull-error') ?? (tag === 'missing' ? `${container.image}: not found` : null),
    startDelayMs: ms('start-delay') ?? 0,
    runMs: run ?? usual,
    laterRunMs: ms('run-for') ?? usual,
    exitCode: exitCode ?? (crashes ? 1 : 0),
    failures: text('failures') === undefined ? Number.POSITIVE_INFINITY : Number(text('failures')),
    readyDelayMs: ms('ready-delay') ?? 0,
    ready: text('ready') !== 'false',
    liveMs: ms('live-for') ?? null,
    stopMs: text('stop-delay') === 'never' ? null : (ms('stop-delay') ?? 0),
    stopsCleanly: role === 'sidecar' || (steps === null && (run ?? usual) === null),
    cpuMillis: amount(text('cpu'), 'cpu') ?? 1,
    memoryBytes: amount(text('memory'), 'memory') ?? 10 * 1024 * 1024,
    log: text('log')?.slice(0, LOG_CHARS_MAX) ?? null,
    logEveryMs: ms('log-every') ?? 1000,
    steps: run === undefined ? steps : null,
  };
}

/** Whether annotations set the readiness, which is then probed even if the spec has no probe. */
export function setsReadiness(pod: Pod, container: Container): boolean {
  const annotations = pod.metadata.annotations ?? {};
  return ['ready', 'ready-delay'].some(
    (rule) =>
      annotations[`${SIM_PREFIX}${rule}`] !== undefined ||
      annotations[`${SIM_PREFIX}${rule}.${container.name}`] !== undefined,
  );
}

function surroundingsOf(pod: Pod, container: Container, role: ContainerRole): Surroundings {
  return { variables: variablesOf(container), unknownMs: usualRun(pod, container, role) ?? Number.POSITIVE_INFINITY };
}

/** Default run time: init containers end, and so do those of a pod that is meant to end. All others run on. */
function usualRun({ spec }: Pod, container: Container, role: ContainerRole): number | null {
  if (role === 'init') return INIT_RUN_MS;
  if (container.restartPolicy === 'Always') return null;
  return role === 'main' && (spec.restartPolicy ?? 'Always') !== 'Always' ? MAIN_RUN_MS : null;
}

function amount(text: string | undefined, resource: 'cpu' | 'memory'): number | undefined {
  if (text === undefined) return undefined;
  try {
    const quantity = parseQuantity(text);
    return Number(resource === 'cpu' ? quantityMillis(quantity) : quantityValue(quantity));
  } catch {
    return undefined;
  }
}
