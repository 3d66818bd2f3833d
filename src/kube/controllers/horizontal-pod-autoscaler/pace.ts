/**
 * Limits how fast a target follows its load, by its recent recommendations and changes. Uses neither clock nor client.
 * Source: Kubernetes horizontal pod autoscaling, configurable scaling behavior.
 */
import type { HorizontalPodAutoscalerBehavior, HPAScalingRules } from '../../api/api-types.js';

/** Default window for scaling down: the highest recommendation within it counts. */
const DOWN_WINDOW_SECONDS = 300;
/** Default limit for scaling up: a multiple of the current size, but at least JUMP_MIN. */
const JUMP_FACTOR = 2;
const JUMP_MIN = 4;
/** Longest window or period that the API accepts. */
const REMEMBERED_MS = 3_600_000;

interface Entry {
  readonly at: number;
  readonly replicas: number;
}

/** Recent recommendations and changes for one target. */
export class History {
  /** Replicas that the metrics asked for. */
  recommendations: Entry[] = [];
  /** Replicas that were added, or removed if negative. */
  changes: Entry[] = [];

  recommend(replicas: number, at: number): void {
    this.recommendations = [...this.recommendations.filter((one) => one.at > at - REMEMBERED_MS), { at, replicas }];
  }

  change(replicas: number, at: number): void {
    this.changes = [...this.changes.filter((one) => one.at > at - REMEMBERED_MS), { at, replicas }];
  }
}

/** Reason and message of a condition. */
export interface ConditionText {
  readonly reason: string;
  readonly message: string;
}

export interface LimitedReplicas {
  readonly replicas: number;
  /** For the condition AbleToScale. */
  readonly able: ConditionText;
  /** For the condition ScalingLimited. */
  readonly limit: ConditionText;
  readonly isLimited: boolean;
}

export interface Recommendation {
  readonly current: number;
  /** Replicas that the metrics ask for. */
  readonly desired: number;
  readonly min: number;
  readonly max: number;
  /** The API server has set all defaults but the window of scaleDown. */
  readonly behavior: HorizontalPodAutoscalerBehavior | undefined;
  readonly now: number;
}

const READY: ConditionText = { reason: 'ReadyForNewScale', message: 'recommended size matches current size' };
const WITHIN: ConditionText = {
  reason: 'DesiredWithinRange',
  message: 'the desired count is within the acceptable range',
};
const TOO_MANY: ConditionText = {
  reason: 'TooManyReplicas',
  message: 'the desired replica count is more than the maximum replica count',
};
const TOO_FEW: ConditionText = {
  reason: 'TooFewReplicas',
  message: 'the desired replica count is less than the minimum replica count',
};
const TOO_FAST_UP: ConditionText = {
  reason: 'ScaleUpLimit',
  message: 'the desired replica count is increasing faster than the maximum scale rate',
};
const TOO_FAST_DOWN: ConditionText = {
  reason: 'ScaleDownLimit',
  message: 'the desired replica count is decreasing faster than the maximum scale rate',
};

/** Records the recommendation, and returns the size that is allowed now. */
export function pace(history: History, wish: Recommendation): LimitedReplicas {
  const { current, desired, min, max, now } = wish;
  const steady = stabilized(history, wish);
  history.recommend(desired, now);
  const able = steady === desired ? READY : heldBack(desired >= current);
  const limited = (replicas: number, limit: ConditionText): LimitedReplicas => ({
    replicas,
    able,
    limit,
    isLimited: true,
  });
  // The limits bound only new changes: the current size is always allowed.
  const most = Math.max(current, upLimit(history, wish));
  const least = Math.min(current, downLimit(history, wish));
  if (steady > Math.min(max, most)) return max > most ? limited(most, TOO_FAST_UP) : limited(max, TOO_MANY);
  if (steady < Math.max(min, least)) return min < least ? limited(least, TOO_FAST_DOWN) : limited(min, TOO_FEW);
  return { replicas: steady, able, limit: WITHIN, isLimited: false };
}

/** Applies the stabilization windows: scales up to the lowest, and down to the highest, recent recommendation. */
function stabilized(history: History, { current, desired, behavior, now }: Recommendation): number {
  const within = (seconds: number): number[] =>
    history.recommendations.filter((one) => one.at > now - seconds * 1000).map((one) => one.replicas);
  const up = Math.min(desired, ...within(behavior?.scaleUp?.stabilizationWindowSeconds ?? 0));
  const down = Math.max(desired, ...within(behavior?.scaleDown?.stabilizationWindowSeconds ?? DOWN_WINDOW_SECONDS));
  // Without spec.behavior, only the window for scaling down applies.
  return behavior === undefined ? down : Math.min(Math.max(current, up), down);
}

function heldBack(isUp: boolean): ConditionText {
  const [reason, were, applied] = isUp
    ? ['ScaleUpStabilized', 'lower', 'lowest']
    : ['ScaleDownStabilized', 'higher', 'highest'];
  const message = `recent recommendations were ${were} than current one, applying the ${applied} recent recommendation`;
  return { reason: reason as string, message };
}

function upLimit(history: History, wish: Recommendation): number {
  const rules = wish.behavior?.scaleUp;
  return rules === undefined ? Math.max(JUMP_FACTOR * wish.current, JUMP_MIN) : farthest(rules, history, wish, 1);
}

function downLimit(history: History, wish: Recommendation): number {
  const rules = wish.behavior?.scaleDown;
  return rules === undefined ? 0 : farthest(rules, history, wish, -1);
}

/**
 * Returns how far the policies allow to scale, each counted from the size at the start of its period: the farthest of
 * them or, with selectPolicy Min, the nearest. @param way 1 up, -1 down
 */
function farthest(rules: HPAScalingRules, history: History, { current, now }: Recommendation, way: 1 | -1): number {
  const { selectPolicy, policies = [] } = rules;
  if (selectPolicy === 'Disabled' || policies.length === 0) return current;
  const reached = policies.map(({ type, value, periodSeconds }) => {
    const lately = history.changes.filter((one) => one.at > now - periodSeconds * 1000);
    const before = current - lately.reduce((sum, one) => sum + one.replicas, 0);
    if (type === 'Pods') return before + way * value;
    const share = (before * (100 + way * value)) / 100;
    return way > 0 ? Math.ceil(share) : Math.floor(share);
  });
  const wantsHighest = way > 0 === (selectPolicy !== 'Min');
  return wantsHighest ? Math.max(...reached) : Math.min(...reached);
}
