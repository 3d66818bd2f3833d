/** What a member knows about one limit or quota. server/rules/ gives the fields their meaning. */
export interface RuleNews {
  readonly key: string;
  readonly value: string;
  /** The rest of a limit's time, if the sender has measured it from the start. */
  readonly msLeft: number | null;
  /** Whether every member has once confirmed this removal. */
  readonly isSettled: boolean;
}

export function isRuleNews(list: unknown): list is readonly RuleNews[] {
  const isValid = (one: Partial<RuleNews> | null): boolean =>
    typeof one?.key === 'string' &&
    typeof one.value === 'string' &&
    (one.msLeft === null || Number.isFinite(one.msLeft)) &&
    typeof one.isSettled === 'boolean';
  return Array.isArray(list) && list.every(isValid);
}
