/** `unknown` stands for whatever the check could not see. */
export type Status = 'ok' | 'failed' | 'unknown';

export interface Finding {
  readonly status: Status;
  readonly message: string;
}

export const ok = (message: string): Finding => ({ status: 'ok', message });
export const failed = (message: string): Finding => ({ status: 'failed', message });
export const unknown = (message: string): Finding => ({ status: 'unknown', message });

/** Returns the problems, or the good news if there are none. */
export function orOk(problems: Finding[], message: string): Finding[] {
  return problems.length > 0 ? problems : [ok(message)];
}
