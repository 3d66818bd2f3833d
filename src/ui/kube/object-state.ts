/** Fields by which objects of any kind say that they do not work. Custom resources may have other types in them. */
export interface ObjectState {
  readonly spec?: { readonly replicas?: number; readonly paused?: unknown; readonly suspend?: unknown };
  readonly status?: { readonly conditions?: unknown };
}

/** Conditions and the status that means trouble, the most telling first. */
const TROUBLES: readonly (readonly [type: RegExp, status: RegExp])[] = [
  [/Fail(?:ure|ed)$|^Stalled$|^Degraded$/, /^True$/],
  [/^(?:Progressing|AbleToScale|ScalingActive|NamesAccepted)$/, /^False$/],
  [/^(?:Ready|Available)$/, /^(?:False|Unknown)$/],
];

/** Why an object other than a pod does not work, or has no pods; '' if nothing says so. */
export function troubleOf({ spec, status }: ObjectState): string {
  const conditions: readonly (Record<string, unknown> | null)[] = Array.isArray(status?.conditions)
    ? status.conditions
    : [];
  const [failure, ...lesser] = TROUBLES.map(([type, bad]) => {
    const found = conditions.find((one) => type.test(String(one?.type)) && bad.test(String(one?.status)));
    return found ? String(found.message || found.reason || `${found.type}: ${found.status}`) : '';
  });
  const wishes = [
    spec?.suspend === true && 'It is suspended.',
    spec?.replicas === 0 && 'It is scaled to 0.',
    spec?.paused === true && 'It is paused.',
  ];
  return [failure, ...wishes, ...lesser].find(Boolean) || '';
}
