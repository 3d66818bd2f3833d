/** Whether an error comes from malformed bytes of a peer. All others are bugs of ours and are thrown. */
export function isMalformed(err: unknown): boolean {
  return err instanceof RangeError || (err as { code?: unknown } | null)?.code === 'ERR_WIRE';
}
