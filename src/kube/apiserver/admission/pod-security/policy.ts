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

const isLevel = (value = ''): boolean => LEVELS.includes(value as Level);
const isVersion = (value: string): boolean => value === 'latest' || /^v1\.(0|[1-9]\d*)$/.test(value);

/**
 * Invalid labels get in through the namespace's subresources, or while the plug-in is off. As in Kubernetes, an invalid
 * level then enforces `restricted` and warns of nothing, and an invalid version is `latest`.
 */
export function policyOf(namespace: KubeObject | null, mode: Mode): Policy {
  const labels = namespace?.metadata.labels ?? {};
  // Whoever applies a workload then hears at once why it will get no pods.
  const follows = mode === 'warn' && labels[`${PREFIX}warn`] === undefined && isLevel(labels[`${PREFIX}enforce`]);
  const unset: Policy = follows ? policyOf(namespace, 'enforce') : { level: 'privileged', version: 'latest' };
  const { [PREFIX + mode]: level = unset.level, [`${PREFIX}${mode}-version`]: version = unset.version } = labels;
  const ifInvalid = mode === 'enforce' ? 'restricted' : 'privileged';
  return { level: isLevel(level) ? (level as Level) : ifInvalid, version: isVersion(version) ? version : 'latest' };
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
    check(PREFIX + mode, isLevel, `must be one of ${LEVELS.join(', ')}`);
    check(`${PREFIX}${mode}-version`, isVersion, 'must be "latest" or "v1.x"');
  }
  return errors;
}
