/** Conditions of a status. */
import { timeText } from './time-text.js';

export interface Condition {
  type: string;
  status: string;
  lastTransitionTime?: string;
  reason?: string;
  message?: string;
}

/** Object of any kind whose status has conditions. */
interface Conditioned<C> {
  readonly status?: { readonly conditions?: readonly C[] };
}

export function conditionOf<C extends Condition>({ status }: Conditioned<C>, type: string): C | undefined {
  return status?.conditions?.find((condition) => condition.type === type);
}

export function hasCondition(object: Conditioned<Condition>, type: string): boolean {
  return conditionOf(object, type)?.status === 'True';
}

/** Replaces or adds a condition. Its lastTransitionTime changes only with its status. @param now ms since the epoch */
export function withCondition<C extends Condition>(
  given: readonly C[] | null | undefined,
  wanted: Omit<C, 'lastTransitionTime'>,
  now: number,
): C[] {
  const conditions = given ?? [];
  const old = conditions.find(({ type }) => type === wanted.type);
  const since = old?.status === wanted.status ? old.lastTransitionTime : undefined;
  const made = { ...old, ...wanted, lastTransitionTime: since ?? timeText(now) } as C;
  return old === undefined ? [...conditions, made] : conditions.map((each) => (each === old ? made : each));
}
