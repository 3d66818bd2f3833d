/** Runs the probes of one container: startup before the others, each with its own period. Source: core/v1 Probe. */

import type { Container, Probe } from '../../api/api-types.js';
import type { KubeClock } from '../../kit/index.js';
import type { ProbeKind, ProbeOutcome } from '../runtime/runtime.js';

export interface ProbeListener {
  /** Called when the startup probe has passed, or if there is none. */
  onStarted(): void;
  onReady(ready: boolean): void;
  /** Called when a probe failed often enough for a restart. */
  onUnhealthy(kind: ProbeKind): void;
  /** Called for each failed probe, for an event. */
  onFailure(kind: ProbeKind, outcome: ProbeOutcome): void;
}

const ALL: readonly ProbeKind[] = ['startup', 'liveness', 'readiness'];
/** Life of a container that counts as running, or as ready without a probe. One that ends at once never does. */
export const PROOF_MS = 1000;

export class ContainerProbes {
  readonly #clock: KubeClock;
  readonly #specs: Readonly<Record<ProbeKind, Probe | undefined>>;
  readonly #probe: (kind: ProbeKind, spec: Probe) => Promise<ProbeOutcome>;
  readonly #listener: ProbeListener;
  readonly #timers = new Map<ProbeKind, unknown>();
  readonly #stopped = new Set<ProbeKind>();
  /** Every initial delay counts from here, even if a startup probe comes first. */
  #startedAt = 0;

  constructor(
    clock: KubeClock,
    { startupProbe, livenessProbe, readinessProbe }: Container,
    probe: (kind: ProbeKind, spec: Probe) => Promise<ProbeOutcome>,
    listener: ProbeListener,
  ) {
    this.#clock = clock;
    this.#specs = { startup: startupProbe, liveness: livenessProbe, readiness: readinessProbe };
    this.#probe = probe;
    this.#listener = listener;
  }

  start(): void {
    this.#startedAt = this.#clock.elapsed();
    if (!this.#begin('startup')) this.#onStarted(PROOF_MS);
  }

  stop(kinds = ALL): void {
    for (const kind of kinds) {
      this.#stopped.add(kind);
      this.#clock.clearTimeout(this.#timers.get(kind));
    }
  }

  /** @param readyMs time until a container without a readiness probe is ready */
  #onStarted(readyMs: number): void {
    if (this.#stopped.has('startup')) return;
    this.#listener.onStarted();
    this.#begin('liveness');
    if (this.#begin('readiness')) return;
    if (readyMs === 0) this.#listener.onReady(true);
    else
      this.#timers.set(
        'readiness',
        this.#clock.setTimeout(() => this.#listener.onReady(true), readyMs),
      );
  }

  /** @returns false if the container has no such probe */
  #begin(kind: ProbeKind): boolean {
    const spec = this.#specs[kind];
    if (spec === undefined) return false;
    this.#schedule(kind, spec, this.#startedAt + (spec.initialDelaySeconds ?? 0) * 1000, { successes: 0, failures: 0 });
    return true;
  }

  #schedule(kind: ProbeKind, spec: Probe, dueAt: number, counts: { successes: number; failures: number }): void {
    if (this.#stopped.has(kind)) return;
    const waitMs = Math.max(0, dueAt - this.#clock.elapsed());
    const timer = this.#clock.setTimeout(() => void this.#once(kind, spec, counts), waitMs);
    this.#timers.set(kind, timer);
  }

  async #once(kind: ProbeKind, spec: Probe, counts: { successes: number; failures: number }): Promise<void> {
    const failed = (err: Error): ProbeOutcome => ({ ok: false, message: err.message });
    const nextAt = this.#clock.elapsed() + (spec.periodSeconds ?? 10) * 1000;
    const outcome = await this.#probe(kind, spec).catch(failed);
    if (this.#stopped.has(kind)) return;
    const { ok, isError } = outcome;
    if (!ok) this.#listener.onFailure(kind, outcome);
    if (isError) return this.#schedule(kind, spec, nextAt, counts);
    counts.successes = ok ? counts.successes + 1 : 0;
    counts.failures = ok ? 0 : counts.failures + 1;
    if (ok ? counts.successes >= (spec.successThreshold ?? 1) : counts.failures >= (spec.failureThreshold ?? 3)) {
      if (kind === 'readiness') this.#listener.onReady(ok);
      else if (!ok) return this.#listener.onUnhealthy(kind);
      else if (kind === 'startup') return this.#onStarted(0);
    }
    this.#schedule(kind, spec, nextAt, counts);
  }
}
