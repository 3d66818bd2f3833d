/** Texts about a thrown value, which need not be an Error. */
import { inspect } from 'node:util';

export function messageOf(thrown: unknown): string {
  const message = (thrown as Partial<Error> | null | undefined)?.message;
  return typeof message === 'string' ? message : inspect(thrown);
}

export function stackOf(thrown: unknown): string {
  return (thrown as Partial<Error> | null | undefined)?.stack ?? messageOf(thrown);
}
