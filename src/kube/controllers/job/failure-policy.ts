/** Applies a Job's pod failure policy. Source: Kubernetes Jobs, pod failure policy. */
import type { Job, Pod, PodFailurePolicyRule as Rule } from '../../api/api-types.js';

export interface Verdict {
  readonly action: 'Count' | 'Ignore' | 'FailIndex' | 'FailJob';
  /** Text for the Job's condition, used with FailJob. */
  readonly message?: string;
}

/** Applies the first rule that matches the pod. Without one the failure counts. */
export function judge(job: Job, pod: Pod): Verdict {
  const { rules = [] } = job.spec.podFailurePolicy ?? {};
  for (const [i, rule] of rules.entries()) {
    const what = rule.onExitCodes ? matchesExit(pod, rule.onExitCodes) : matchesCondition(pod, rule.onPodConditions);
    if (what === undefined) continue;
    const message = `${what} matching ${rule.action} rule at index ${i}`;
    return { action: rule.action as Verdict['action'], message };
  }
  return { action: 'Count' };
}

function nameOf({ metadata }: Pod): string {
  return `${metadata.namespace}/${metadata.name}`;
}

function matchesExit(
  pod: Pod,
  { containerName, operator, values }: NonNullable<Rule['onExitCodes']>,
): string | undefined {
  if (pod.status.phase !== 'Failed') return undefined;
  const { initContainerStatuses = [], containerStatuses = [] } = pod.status;
  for (const { name, state } of [...containerStatuses, ...initContainerStatuses]) {
    if (containerName && containerName !== name) continue;
    const code = state?.terminated?.exitCode;
    // Successful containers never match.
    if (code === undefined || code === 0) continue;
    if (values.includes(code) === (operator === 'In')) {
      return `Container ${name} for pod ${nameOf(pod)} failed with exit code ${code}`;
    }
  }
  return undefined;
}

function matchesCondition(pod: Pod, patterns: Rule['onPodConditions'] = []): string | undefined {
  for (const { type, status = 'True' } of patterns) {
    const found = (pod.status.conditions ?? []).find((c) => c.type === type && c.status === status);
    if (found !== undefined) return `Pod ${nameOf(pod)} has condition ${type}`;
  }
  return undefined;
}
