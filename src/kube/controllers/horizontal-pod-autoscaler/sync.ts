/** Syncs one autoscaler: reads its metrics, computes the size, updates the scale, and returns the status. */

import type { HorizontalPodAutoscaler, MetricStatus, Pod } from '../../api/api-types.js';
import type { Condition } from '../../api/conditions.js';
import { withCondition } from '../../api/conditions.js';
import type { LabelSelector } from '../../api/selectors/selectors.js';
import { matchesLabels, parseLabelSelector } from '../../api/selectors/selectors.js';
import { timeText } from '../../api/time-text.js';
import type { ApiClient, EventRecorder } from '../../kit/index.js';
import type { History } from './pace.js';
import { pace } from './pace.js';
import type { Proposal, Target } from './proposal.js';
import { MetricFailure, propose } from './proposal.js';
import { toleranceOf } from './replicas.js';
import type { Scale } from './scale.js';
import { readScale, writeScale } from './scale.js';

type Status = HorizontalPodAutoscaler['status'];

export interface SyncParts {
  readonly client: ApiClient;
  readonly events: EventRecorder;
  readonly now: number;
  readonly history: History;
  /** All pods of the namespace. */
  readonly pods: readonly Pod[];
  /**
   * Records the selector of the target. @returns keys of all autoscalers that select one of the pods, including this
   * one
   */
  readonly claim: (selector: LabelSelector, pods: readonly Pod[]) => readonly string[];
}

/** Size that the metrics ask for. */
interface DesiredReplicas {
  readonly replicas: number;
  /** Name of the metric that asks for the most replicas. */
  readonly metric: string;
}

/** @returns the new status of the autoscaler */
export async function syncAutoscaler(autoscaler: HorizontalPodAutoscaler, parts: SyncParts): Promise<Status> {
  return new AutoscalerSync(autoscaler, parts).run();
}

class AutoscalerSync {
  readonly #object: HorizontalPodAutoscaler;
  readonly #parts: SyncParts;
  #conditions: Condition[];
  #metrics: MetricStatus[];

  constructor(object: HorizontalPodAutoscaler, parts: SyncParts) {
    this.#object = object;
    this.#parts = parts;
    this.#conditions = object.status?.conditions ?? [];
    this.#metrics = [];
  }

  async run(): Promise<Status> {
    const { client, history, now } = this.#parts;
    const { minReplicas: min = 1, maxReplicas: max, scaleTargetRef, behavior } = this.#object.spec;
    let scale: Scale;
    try {
      scale = await readScale(client, this.#object.metadata.namespace ?? '', scaleTargetRef);
    } catch (err) {
      const { message } = err as Error;
      this.#warn('FailedGetScale', message);
      const told = `the HPA controller was unable to get the target's current scale: ${message}`;
      this.#setCondition('AbleToScale', false, 'FailedGetScale', told);
      const { desiredReplicas = 0, ...rest } = this.#object.status ?? {};
      return { ...rest, desiredReplicas, conditions: this.#conditions };
    }
    this.#setCondition(
      'AbleToScale',
      true,
      'SucceededGetScale',
      "the HPA controller was able to get the target's current scale",
    );
    const current: number = scale.object.spec?.replicas ?? 0;
    // A new leader has no recommendations yet. Counting the current size as one keeps it from scaling down at once.
    if (history.recommendations.length === 0) history.recommend(current, now);
    // A target that somebody else has scaled to zero is paused.
    const isOurZero = this.#conditions.some(({ type, status }) => type === 'ScaledToZero' && status === 'True');
    if (current === 0 && !isOurZero) {
      const message = 'scaling is disabled since the replica count of the target is zero';
      this.#setCondition('ScalingActive', false, 'ScalingDisabled', message);
      return this.#status(current, 0);
    }
    if (current > max) return this.#rescale(scale, max, 'Current number of replicas above Spec.MaxReplicas');
    if (current < min) return this.#rescale(scale, min, 'Current number of replicas below Spec.MinReplicas');
    const wanted = await this.#wanted(scale);
    if (wanted === undefined) return this.#status(current, this.#object.status?.desiredReplicas ?? 0);
    const paced = pace(history, { current, desired: wanted.replicas, min, max, behavior, now });
    this.#setCondition('AbleToScale', true, paced.able.reason, paced.able.message);
    this.#setCondition('ScalingLimited', paced.isLimited, paced.limit.reason, paced.limit.message);
    if (paced.replicas === current) return this.#status(current, current);
    const reason = wanted.replicas > current ? `${wanted.metric} above target` : 'All metrics below target';
    return this.#rescale(scale, paced.replicas, reason);
  }

  /**
   * Returns the largest size that a metric asks for. Undefined if too little is known; conditions and events then say
   * so.
   */
  async #wanted(scale: Scale): Promise<DesiredReplicas | undefined> {
    const target = this.#target(scale);
    if (target === undefined) return undefined;
    const metrics = this.#object.spec.metrics ?? [];
    const failures: MetricFailure[] = [];
    let most: Proposal | undefined;
    for (const metric of metrics) {
      try {
        const proposal = await propose(this.#parts.client, metric, target);
        this.#metrics.push(proposal.status);
        if (most === undefined || proposal.replicas > most.replicas) most = proposal;
      } catch (err) {
        if (!(err instanceof MetricFailure)) throw err;
        // Keep the position: kubectl matches metrics and values by index.
        this.#metrics.push({ type: '' });
        this.#warn(err.reason, err.message);
        failures.push(err);
      }
    }
    const [first] = failures;
    // The failed metric might ask for more replicas, so do not scale down.
    if (first !== undefined && (most === undefined || most.replicas < target.current)) {
      const count = `${failures.length} invalid out of ${metrics.length}`;
      this.#warn('FailedComputeMetricsReplicas', `invalid metrics (${count}), first error is: ${first.inContext}`);
      const message = `the HPA was unable to compute the replica count: ${first.message}`;
      this.#setCondition('ScalingActive', false, first.reason, message);
      return undefined;
    }
    if (most === undefined) return undefined;
    const message = `the HPA was able to successfully calculate a replica count from ${most.name}`;
    this.#setCondition('ScalingActive', true, 'ValidMetricFound', message);
    return { replicas: most.replicas, metric: most.name };
  }

  #target({ object: scale }: Scale): Target | undefined {
    const { now, claim } = this.#parts;
    const text: string = scale.status?.selector ?? '';
    const refuse = (reason: string, message: string, event = reason): undefined => {
      this.#warn(event, message);
      this.#setCondition('ScalingActive', false, reason, message);
    };
    if (text === '')
      return refuse('InvalidSelector', "the HPA target's scale is missing a selector", 'SelectorRequired');
    let selector: LabelSelector;
    try {
      selector = parseLabelSelector(text);
    } catch (err) {
      const why = (err as Error).message;
      return refuse(
        'InvalidSelector',
        `couldn't convert selector into a corresponding internal selector object: ${why}`,
      );
    }
    const pods = this.#parts.pods.filter((pod) => matchesLabels(selector, pod.metadata.labels));
    const claimants = claim(selector, pods);
    if (claimants.length > 1) {
      const message = `pods by selector ${text} are controlled by multiple HPAs: [${claimants.join(' ')}]`;
      return refuse('AmbiguousSelector', message);
    }
    return {
      namespace: this.#object.metadata.namespace ?? '',
      pods,
      selector: text,
      current: scale.spec?.replicas ?? 0,
      running: scale.status?.replicas ?? 0,
      tolerance: toleranceOf(this.#object.spec.behavior),
      now,
    };
  }

  async #rescale(scale: Scale, replicas: number, reason: string): Promise<Status> {
    const { events, history, now } = this.#parts;
    const current: number = scale.object.spec?.replicas ?? 0;
    const what = `New size: ${replicas}; reason: ${reason}`;
    try {
      await writeScale(scale, replicas);
    } catch (err) {
      const { message } = err as Error;
      this.#warn('FailedRescale', `${what}; error: ${message}`);
      const told = `the HPA controller was unable to update the target scale: ${message}`;
      this.#setCondition('AbleToScale', false, 'FailedUpdateScale', told);
      return this.#status(current, this.#object.status?.desiredReplicas ?? 0);
    }
    const told = `the HPA controller was able to update the target scale to ${replicas}`;
    this.#setCondition('AbleToScale', true, 'SucceededRescale', told);
    if (replicas === 0)
      this.#setCondition('ScaledToZero', true, 'ScaledToZero', 'the HPA controller scaled the workload to zero');
    else
      this.#setCondition(
        'ScaledToZero',
        false,
        'NotScaledToZero',
        'the HPA controller did not scale the workload to zero',
      );
    events.event(this.#object, 'Normal', 'SuccessfulRescale', what);
    history.change(replicas - current, now);
    return { ...this.#status(current, replicas), lastScaleTime: timeText(now) };
  }

  #status(currentReplicas: number, desiredReplicas: number): Status {
    const { lastScaleTime } = this.#object.status ?? {};
    return {
      ...(lastScaleTime === undefined ? {} : { lastScaleTime }),
      currentReplicas,
      desiredReplicas,
      ...(this.#metrics.length === 0 ? {} : { currentMetrics: this.#metrics }),
      conditions: this.#conditions,
    };
  }

  #setCondition(type: string, isTrue: boolean, reason: string, message: string): void {
    const condition = { type, status: isTrue ? 'True' : 'False', reason, message };
    this.#conditions = withCondition(this.#conditions, condition, this.#parts.now);
  }

  #warn(reason: string, message: string): void {
    this.#parts.events.event(this.#object, 'Warning', reason, message);
  }
}
