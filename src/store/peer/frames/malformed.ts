/** Whether an error comes from a peer's malformed bytes. Any other error is a bug in Keel, and callers rethrow it. */
export function isMalformed(err: unknown): boolean {
  return err instanceof RangeError || (err as { code?: unknown } | null)?.code === 'ERR_WIRE';
}
