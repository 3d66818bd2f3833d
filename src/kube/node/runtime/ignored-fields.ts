/** Fields of a pod that a node stores and does not act on. An event names them, so that nobody relies on them. */
import type { Pod } from '../../api/api-types.js';

/**
 * Paths from a pod's spec. `containers` stands for init containers too, and a list for each of its items. A field counts
 * if it is set and not false; with `=`, if it has one of these values.
 */
export type FieldPaths = readonly string[];

export const IGNORED_ON_ALL_NODES: FieldPaths = [
  'hostUsers=false',
  'hostnameOverride',
  'resourceClaims',
  'runtimeClassName',
  'containers.restartPolicyRules',
];

/** @returns paths of the fields that the pod sets: `spec.containers[0].securityContext.seccompProfile` */
export function fieldsSet({ spec }: Pod, paths: FieldPaths): string[] {
  return paths.flatMap((line) => {
    const [path = '', values] = line.split('=');
    const counts = (value: unknown): boolean => values?.split('|').includes(String(value)) ?? value !== false;
    const variants = path.startsWith('containers.') ? [`initC${path.slice(1)}`, path] : [path];
    return variants.flatMap((variant) => find(spec, variant.split('.'), 'spec', counts));
  });
}

function find(value: unknown, steps: readonly string[], at: string, counts: (value: unknown) => boolean): string[] {
  if (value === undefined || value === null) return [];
  const [step, ...rest] = steps;
  if (step === undefined) return counts(value) ? [at] : [];
  if (Array.isArray(value)) return value.flatMap((item, i) => find(item, steps, `${at}[${i}]`, counts));
  return find((value as Record<string, unknown>)[step], rest, `${at}.${step}`, counts);
}
