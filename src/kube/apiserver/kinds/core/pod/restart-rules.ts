/** A container's own restart policy, and its rules by exit code. */
import type { Container, ContainerRestartRule, PodSpec } from '../../../../api/api-types.js';
import type { Field } from '../../field.js';
import { oneOf, struct } from '../../field-rules.js';

const RULES_MAX = 20;
const EXIT_CODES_MAX = 255;

const RULE = struct<ContainerRestartRule>({
  action: (action) => action.with(action.value ?? '').oneOf(['Restart', 'RestartAllContainers']),
  exitCodes(codes) {
    if (!codes.value) return codes.required('must be specified');
    oneOf('In', 'NotIn')(codes.at('operator').with(codes.value.operator ?? ''));
    codes.at('values').atMost(EXIT_CODES_MAX);
  },
});

export function validateRestartRules(container: Field<Container>, isInit: boolean): void {
  const [policy, rules] = [container.at('restartPolicy'), container.at('restartPolicyRules')];
  policy.oneOf(['Always', 'Never', 'OnFailure']);
  if (policy.value === undefined && rules.value?.length) {
    policy.required('must specify restartPolicy when restart rules are used');
    if (isInit) return;
  }
  rules.atMost(RULES_MAX);
  for (const rule of rules.items()) RULE(rule);
}

/** Whether a container that has ended with this code may run again. */
export function mayRestart(spec: PodSpec, name: string, exitCode: number): boolean {
  const containers = [...(spec.initContainers ?? []), ...(spec.containers ?? [])];
  const allRules = containers.flatMap(({ restartPolicyRules = [] }) => restartPolicyRules);
  if (allRules.some(({ action }) => action === 'RestartAllContainers')) return true;
  const container = containers.find((each) => each.name === name);
  if (container === undefined) return false;
  const applies = ({ exitCodes }: ContainerRestartRule) =>
    (exitCodes?.values ?? []).includes(exitCode) === (exitCodes?.operator === 'In');
  if (container.restartPolicyRules?.some(applies)) return true;
  const policy = container.restartPolicy ?? spec.restartPolicy;
  return policy === 'OnFailure' ? exitCode !== 0 : policy !== 'Never';
}
