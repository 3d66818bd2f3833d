/** Namespace labels that choose a Pod Security Standard: `pod-security.kubernetes.io/enforce: restricted`. */
import type { FieldError } from '../../../api/field-error.js';
import { invalid } from '../../../api/field-error.js';
import type { KubeObject } from '../../../api/object.js';
import type { Level } from './standards.js';
import { LEVELS } from './standards.js';

const PREFIX = 'pod-security.kubernetes.io/';
/** `audit` labels are validated, but have no other effect. */
const MODES = ['enforce', 'audit', 'warn'] as const;
export type Mode = (typeof MODES)[number];

export interface Policy {
  readonly level: Level;
  /** `latest` or `v1.24`. It selects the rules of that release. */
  readonly version: string;
}

export function policyOf(namespace: KubeObject | null, mode: Mode): Policy {
  const labels = namespace?.metadata.labels ?? {};
  const level = labels[PREFIX + mode] as Level | undefined;
  if (mode === 'warn' && level === undefined) {
    // Whoever applies a workload then hears at once why it will get no pods.
    const enforced = policyOf(namespace, 'enforce');
    return { level: enforced.level, version: labels[`${PREFIX}warn-version`] ?? enforced.version };
  }
  return {
    level: level !== undefined && LEVELS.includes(level) ? level : 'privileged',
    version: labels[`${PREFIX}${mode}-version`] ?? 'latest',
  };
}

/** Returns the minor version of the policy's rules, which is infinite for `latest`. */
export function minorOf({ version }: Policy): number {
  return Number(/^v1\.(\d+)$/.exec(version)?.[1] ?? Number.POSITIVE_INFINITY);
}

/** Reports invalid labels. Labels that the update does not change are accepted. */
export function checkPolicyLabels(namespace: KubeObject, old: KubeObject | null): FieldError[] {
  const errors: FieldError[] = [];
  const check = (name: string, isGood: (value: string) => boolean, must: string) => {
    const value = namespace.metadata.labels?.[name];
    if (value === undefined || isGood(value) || value === old?.metadata.labels?.[name]) return;
    errors.push(invalid(`metadata.labels[${name}]`, value, must));
  };
  for (const mode of MODES) {
    check(PREFIX + mode, (value) => LEVELS.includes(value as Level), `must be one of ${LEVELS.join(', ')}`);
    check(
      `${PREFIX}${mode}-version`,
      (value) => value === 'latest' || /^v1\.(0|[1-9]\d*)$/.test(value),
      'must be "latest" or "v1.x"',
    );
  }
  return errors;
}
